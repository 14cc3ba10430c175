import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    @Suite struct TemplateConsoleTests {
        @Test("Three VMs from a Debian cloud template each accept their own SSH key under their own host name", .timeLimit(.minutes(40)))
        func deploy() async throws {
            try await story { stage, browser in
                // The client shares /tmp with the host.
                let keys = try TemporaryPath.directory("keys", in: "/tmp")
                try await createTemplate(stage)

                try await browser.click(.link, "Deploy VMs…")
                try await browser.write("3", into: "Number of VMs")
                try await browser.write("cloud", into: "Name")
                try await browser.choose("csv1", from: "Volume")
                try await browser.click(.button, "Next")
                try await browser.write("10.77.9.11/16", into: "IP address")
                try await browser.write("10.77.9.1", into: "Gateway")
                try await browser.picture("cloud-init")
                try await browser.click(.button, "Next")
                for number in 1...3 {
                    let script = "cd \(keys) && ssh-keygen -q -t ed25519 -N '' -C test -f \(number) && tr -d '\\n' <\(number).pub"
                    try await browser.write(stage.lab.client.exec(["sh", "-c", script]).output, into: "SSH key of VM \(number)")
                }
                try await browser.picture("deploy VMs")
                try await browser.click(.button, "Create 3 VMs")

                for number in 1...3 {
                    let isReady = try await eventually(within: 900, every: 5_000) {
                        try await ssh(stage, vm: number, key: "\(keys)/\(number)").output.hasPrefix("cloud\(number)")
                    }
                    try #require(isReady, "cloud\(number) does not accept its key, or has another host name.")
                    let other = try await ssh(stage, vm: number, key: "\(keys)/\(number % 3 + 1)")
                    #expect(other.errors.contains("Permission denied"))
                    try await stage.stop("cloud\(number)")
                }
                try await browser.closePage()
                for name in ["cloud1", "cloud2", "cloud3", "debian"] {
                    try await stage.client("n1").call(Endpoints.purgeMachine, VMName(unchecked: name))
                }
            }
        }

        /// Ends on the page of the template.
        private func createTemplate(_ stage: ConsoleStage) async throws {
            let (browser, client, name) = (stage.browser, try stage.client("n1"), VMName(unchecked: "debian"))
            let image = try await stage.lab.cloudImage()
            try await stage.visit("create-machine")
            try await browser.write("debian", into: "Name")
            try await browser.choose("File on this node", from: "Source image")
            try await browser.write(image, into: "Image path")
            try await browser.click(.button, "Next")
            try await browser.write("0.5", into: "Memory")
            try await browser.write("1", into: "vCPUs")
            try await browser.write("1.5", into: "Disk size")
            try await browser.choose("csv1", from: "Volume")
            try await browser.choose("br0", from: "Network")
            try await browser.click(.button, "Advanced")
            try await browser.write("Nehalem", into: "CPU model")
            try await browser.click(.checkbox, "Boot from adapter lan")
            try await browser.click(.button, "Next")
            try await browser.write("deploy", into: "Guest account")
            try await browser.click(.button, "Next")
            try await browser.click(.checkbox, "Create as a template")
            try await browser.click(.button, "Create VM")
            _ = try await eventually(within: 300) {
                try await client.machines().contains { $0.machine.name == name && !$0.machine.isIncomplete }
            }
            try await browser.see(row: "debian", "Template")
            try await stage.visit("machines/debian")
            try await browser.see("Disk system, Network lan")
        }

        private func ssh(_ stage: ConsoleStage, vm: Int, key: String) async throws -> CommandResult {
            let options = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "ConnectTimeout=30", "BatchMode=yes"].map {
                "-o" + $0
            }
            return try await stage.lab.client.exec(["ssh", "-i", key] + options + ["deploy@10.77.9.1\(vm)", "hostname"], seconds: 90)
        }
    }
}
