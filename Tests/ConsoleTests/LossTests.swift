import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import Logging
import NodeClient
import Testing

@testable import NodeMonitoring

extension ConsoleTests {
    @Suite struct LossTests {
        @Test("the node that serves the page dies: the page says so and goes on at another, without a password", .timeLimit(.minutes(8)))
        func nodeDies() async throws {
            try await story(expecting: ["Failed to load resource"]) { stage, browser in
                try await stage.machine("web1")
                if try await stage.owner(of: "web1") == "n1" { _ = try await stage.move("web1") }
                // Nothing but the page itself is to bring the session to n1.
                try await browser.forgetCookies()
                try await stage.visit("machines/web1", at: "n2")
                try await browser.see("All events for web1")
                try await browser.see("if its node fails.", within: .seconds(60))
                try await browser.see(row: "Failover", "Protected")
                let node = try stage.node("n2")
                try await giveCertificate(to: node)
                try await node.powerOff()
                try await browser.see("This node has not responded since")
                try await browser.see("Connect to another node for the current status.")
                try await browser.see("The protection of the VMs is unknown.")
                try await browser.see("Connect to n1")
                #expect(try await !browser.value("document.body.innerText.includes('Connect to n2')"))
                try await browser.picture("disconnected")
                try await browser.click(.link, "Connect to n1")
                try await browser.see("All events for web1")
                #expect(try await !browser.value("location.hash.includes('pass')"))
                try await browser.click(.link, "n2 Failed")
                try await browser.see("Failover events")
                try await browser.see("web1 failed over from n2 to n1.", within: .seconds(60))
                try await browser.see("n2 is unreachable.")
                try await browser.picture("node lost")
                try await stage.open("events?about=web1")
                try await browser.see(row: "web1 failed over from n2 to n1.")
                let namesNobody = "rows(['failed over from n2']).every(row => !/ by |administrator/.test(row))"
                #expect(try await browser.value(namesNobody), "Nobody asked for it.")
                try await keepHistory(of: stage, at: node)
                try await stage.open("events?about=certificate")
                try await node.powerOn()
                try await browser.see("The web console certificate of n2 expires within 7 days", within: .seconds(90))

                // What it measured before is there again.
                try await stage.visit("nodes/n2")
                try await browser.see("Failure tolerated", within: .seconds(60))
                try await browser.click(.button, "Week")
                try await browser.see("maximum 3 TiB")
                try await browser.see("0 2 TiB 4 TiB")
                try await browser.picture("load of a week")
                try await stage.visit("")
                try await browser.see("csv1 will be full in", within: .seconds(60))
                try await checkConsoleSettings(of: stage)
            }
        }

        /// n1 reports the certificate of n2, and n2 reports the console URL from its `node.yaml`.
        private func checkConsoleSettings(of stage: ConsoleStage) async throws {
            let (n1, n2) = (try stage.client("n1"), try stage.client("n2"))
            try await expectEventually(within: 90, every: 500) {
                try await n1.clusterStatus().warnings.contains { $0.hasPrefix("The web console certificate of n2 expires") }
            }
            #expect(try await n2.call(Endpoints.doors).first { $0.node.rawValue == "n2" }?.url == Self.configuredURL)
        }

        private static let configuredURL = "https://127.0.0.1:17061/"

        /// Of its own for the console, good for three days, from its next start on. The browser trusts the key already.
        private func giveCertificate(to node: LabNode) async throws {
            let (certificate, key) = ("/etc/apus/console-cert.pem", "/var/lib/apus/cluster/identity/node-key.pem")
            try await node.check([
                "openssl", "req", "-x509", "-days", "3", "-subj", "/CN=\(node.name)", "-key", key, "-out", certificate,
            ])
            let file = URL(filePath: node.configurationFolder + "/node.yaml")
            var settings = try JSONDecoder().decode(NodeSettings.self, from: Data(contentsOf: file))
            (settings.console.certificate, settings.console.key) = (certificate, key)
            settings.console.urls = [node.name.rawValue: Self.configuredURL]
            try JSONEncoder().encode(settings).write(to: file)
        }

        /// As if the node had measured for ten days.
        private func keepHistory(of stage: ConsoleStage, at node: LabNode) async throws {
            let disks = try await stage.client("n1").disks()
            let volume = try #require(
                disks.compactMap { disk -> UUID? in
                    if case .clusterSharedVolume(let id, "csv1") = disk.content { id } else { nil }
                }.first)
            let archive = LoadArchive(path: node.stateFolder + "/load", logger: Logger(label: "history"))
            for hour in 0..<240 {
                let time = Date(timeIntervalSinceNow: Double(hour - 240) * 3_600)
                let used = Double(hour) * 20 * 1_048_576
                await archive.record([LoadMeans.node: [0.25, hour % 24 == 12 ? 3 * 1_099_511_627_776 : 1e9], volume: [used]], at: time)
            }
        }
    }
}
