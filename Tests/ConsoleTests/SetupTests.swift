import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The pages of a host without a cluster. The installer's test covers the iSCSI login, which needs a kernel of its own.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct SetupTests {
    @Test("A host becomes a single server, and later a cluster of two nodes with a witness", .timeLimit(.minutes(10)))
    func singleServerGrows() async throws {
        try await TestLab.run(prefix: LabPrefix(letter: "w").own, nodes: 2) { lab in
            try await lab.plugInClient()
            for node in lab.nodes { try await node.addConsoleUser() }
            try await Chromium.run(by: lab.client.entering([]), seconds: 600) { browser in
                let stage = ConsoleStage(lab: lab, browser: browser)
                try await checkFingerprint(stage, of: "/var/lib/apus/joining/free-cert.pem")
                try await setUpSingleServer(stage, browser)
                try await checkFingerprint(stage, of: "/var/lib/apus/cluster/identity/node-cert.pem")
                try await replaceLocalVolume(stage, browser)
                try await addSecondNode(stage, browser)
            }
        }
    }

    private func checkFingerprint(_ stage: ConsoleStage, of file: String) async throws {
        let expected = try await stage.node("n1").exec(["openssl", "x509", "-in", file, "-noout", "-fingerprint", "-sha256"])
        let status = try await stage.client("n1").call(Endpoints.hostSetup)
        #expect(expected.output.hasSuffix("=\(status.certificateFingerprint)\n"), "\(expected.errors)")
    }

    private func setUpSingleServer(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("")
        try await browser.click(.link, "Set up single server…")
        try await browser.write(stage.lab.localVolumePath("local"), into: "Volume path")
        try await browser.write("900T", into: "Size")
        try await browser.click(.button, "Set up single server")
        try await browser.wait(until: "the size is rejected", "document.querySelector('.refused')")
        #expect(try await stage.client("n1").membership().state == .free)
        try await browser.write("64M", into: "Size")
        try await browser.click(.button, "Set up single server")
        try await browser.see("The volume local is ready for VMs.", within: .seconds(90))
        try await browser.click(.link, "Close")
        try await browser.see("n1 is set up")
        let offered: String = try await browser.value("[...document.querySelectorAll('.picture, .actions')].map(e => e.textContent).join()")
        #expect(offered.contains("Add node") && offered.firstMatch(of: /(?i)witness|vote|quorum|balanc/) == nil, "\(offered)")
    }

    private func replaceLocalVolume(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("add-node")
        try await browser.see("You cannot add a node yet")
        try await stage.lab.makeVolume()
        try await stage.client("n1").call(Endpoints.removeVolume, body: VolumeRequest(volume: "local"))
    }

    private func addSecondNode(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("", at: "n2")
        try await browser.click(.link, "Join cluster…")
        try await browser.see(row: "LUN 2", "Volume csv1")
        try await browser.click(.button, "Next")
        try await browser.see("You can use it once")
        let token: String = try await browser.value("document.querySelector('.join-token-text').textContent")

        try await stage.visit("add-node")
        try await browser.write(token, into: "Join token")
        try await browser.click(.button, "Next")
        try await browser.click(.radio, "Skip validation")
        try await browser.click(.button, "Next")
        try await browser.see("The cluster has no witness.")
        #expect(try await browser.value("document.querySelector('.facts dd').textContent") == "n2")
        try await browser.click(.button, "Add node")
        try await browser.wait(until: "it is added", within: .seconds(90), "document.querySelector('.verdict .good')")
        try await expectEventually(within: 30) { try await stage.client("n1").clusterStatus().votesPresent == 3 }
    }
}
