import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// Each wizard to its end.
    @Suite struct WizardTests {
        @Test("a validation, from Before You Begin to its report", .timeLimit(.minutes(8)))
        func validate() async throws {
            try await story { stage, browser in
                let former = try await keepRoom(on: stage)
                try await stage.visit("validate")
                try await browser.click(.button, "Next")
                try await browser.see("Select the nodes of lab to validate.")
                try await browser.click(.button, "Next")
                try await browser.click(.radio, "Run only selected tests")
                for left in ["Network", "Storage", "Hypervisor"] { try await browser.click(.checkbox, left) }
                try await browser.click(.button, "Next")
                try await browser.see("Inventory, System Configuration, Cluster Configuration")
                try await browser.click(.button, "Start validation")
                try await browser.see("You can leave this page")
                try await browser.picture("validate, testing")
                try await browser.click(.button, "Next", within: .seconds(90))
                try await browser.see("tests run in")
                for node in ["n1", "n2"] { try await browser.see("\(node) has no watchdog.") }
                try await browser.see("Remedy: Load the driver of the hardware watchdog")
                let findings: [String] = try await browser.value(
                    "[...document.querySelectorAll('.findings li')].map(item => item.innerText)")
                #expect(Set(findings).count == findings.count, "A finding is listed twice.")
                try await browser.picture("validate, summary")
                try await browser.click(.link, "View report")
                try await browser.see("Lists the hardware and software of each node.")
                try await browser.picture("report")
                let words: String = try await browser.value("document.querySelector('#page').textContent")
                #expect(words.contains("consistent with the cluster configuration.") && !words.contains("belong to no VM"))
                try await browser.closePage()
                try await stage.client("n1").call(Endpoints.discardMachine, former)
            }
        }

        /// Room on the volume that belongs to no machine, and to somebody nevertheless: an image, and the disk of a deleted machine.
        ///
        /// - Returns: The deleted machine.
        private func keepRoom(on stage: ConsoleStage) async throws -> UUID {
            let client = try stage.client("n1")
            let definition = VMDefinition.sample("former", disks: [VMDisk(name: "system", byteCount: 64 << 20)])
            _ = try await client.createMachine(CreateMachineRequest(definition: definition))
            _ = try await client.deleteMachine(definition.name)
            try await client.call(Endpoints.addImage, body: AddImageRequest(name: ImageName(unchecked: "kept"), path: ConsoleStage.image))
            return definition.id
        }

        @Test("a cluster is formed of nodes that belong to none, at one of them", .timeLimit(.minutes(8)))
        func createCluster() async throws {
            try await story { stage, browser in
                try await stage.visit("", at: "n4")
                try await browser.see("Set up n4")
                try await browser.picture("no cluster")
                try await browser.click(.link, "Create cluster…")
                try await browser.see(row: "LUN 4", "Empty")
                try await browser.click(.button, "Next")
                // An invalid token blocks the step, and a valid one counts without Add.
                try await browser.write("n5", into: "Join token")
                try await browser.click(.button, "Next")
                try await browser.see("Invalid join token.")
                try await browser.write(stage.word(of: "n5"), into: "Join token")
                try await browser.click(.button, "Next")
                try await browser.click(.radio, "Skip validation")
                try await browser.click(.button, "Next")
                try await browser.write("second", into: "Name")
                try await browser.click(.radio, "Disk LUN 4")
                try await browser.click(.button, "Next")
                try await browser.see("n4 and n5")
                try await browser.click(.button, "Create cluster")
                try await browser.click(.link, "Open cluster", within: .seconds(90))
                try await browser.see("Cluster second was created")
                try await browser.picture("first steps")

                // Here nobody needs the hosts afterwards.
                try await browser.click(.link, "Maintenance")
                try await browser.click(.link, "Update hosts…")
                try await browser.click(.button, "Start update")
                try await browser.see("was not installed from packages", within: .seconds(30))
                try await browser.picture("maintenance")
                try await browser.click(.button, "Shut down all VMs…")
                try await browser.write("second", into: "Type")
                try await browser.click(.button, "Shut down all")
                try await browser.see("Shutting down all VMs of second")
                try await expectEventually(within: 60) { try await stage.client("n4").nodes().allSatisfy { $0.state == .paused } }
            }
        }

        @Test("a node is added by its word", .timeLimit(.minutes(8)))
        func addNode() async throws {
            try await story { stage, browser in
                try await stage.visit("add-node")
                try await browser.write(stage.word(of: "n3"), into: "Join token")
                try await browser.click(.button, "Add")
                try await browser.click(.button, "Next")
                try await browser.click(.radio, "Skip validation")
                try await browser.click(.button, "Next")
                try await browser.click(.button, "Add node")
                try await browser.wait(until: "it is added", within: .seconds(90), "document.querySelector('.verdict .good')")
                try await browser.click(.link, "Close")
                try await browser.see(row: "n3", "Up")
            }
        }

        @Test("a machine is made from an image, and started", .timeLimit(.minutes(8)))
        func createMachine() async throws {
            try await story { stage, browser in
                try await stage.visit("create-machine")
                try await browser.write("shop1", into: "Name")
                try await browser.choose("File on this node", from: "Source image")
                try await browser.write(ConsoleStage.image, into: "Image path")
                try await browser.click(.button, "Next")
                try await browser.write("0.25", into: "Memory")
                try await browser.write("1", into: "vCPUs")
                // The SAN may have volumes of other clusters, too.
                try await browser.choose("csv1", from: "Volume")
                try await browser.write("0.0625", into: "Disk size")
                try await browser.click(.button, "Next")
                try await browser.see("Guest account")
                try await browser.click(.button, "Next")
                try await browser.see("system (64 MiB, thin, VirtIO), source image \(ConsoleStage.image)")
                try await browser.click(.checkbox, "Open the display")
                try await browser.click(.button, "Create VM")
                try await browser.see(row: "shop1", "Running", "256 MiB")
            }
        }

        @Test("a machine is told where and when to run", .timeLimit(.minutes(8)))
        func policy() async throws {
            try await story(expecting: ["/policy - Failed to load resource"]) { stage, browser in
                try await stage.machine("web1")
                try await stage.visit("machines/web1")
                try await browser.click(.link, "High availability…")
                try await browser.choose("High", from: "Priority")
                _ = try await stage.lab.apus(["vm", "set", "web1", "apart=shop"])
                try await browser.click(.button, "Save")
                try await browser.see("The high availability policy of web1 was changed by another request.")
                try await browser.picture("concurrent change")
                try await browser.click(.button, "Reload form")
                try await browser.wait(until: "the form has the other change", "find('field', 'Anti-affinity group')?.value === 'shop'")
                try await browser.choose("High", from: "Priority")
                try await browser.write("2 parsecs", into: "Readiness timeout (seconds)")
                try await browser.click(.button, "Save")
                #expect(try await browser.value("document.activeElement.matches('.quantity:invalid')"))
                try await browser.write("1m30s", into: "Readiness timeout (seconds)")
                try await browser.click(.checkbox, "Preferred owner n2")
                try await browser.click(.button, "Save")
                try await browser.see("Preferred owners n2")
                let policy = try await stage.client("n1").machine(VMName(unchecked: "web1")).policy
                #expect(policy?.priority == .high && policy?.apart == "shop" && policy?.readinessTimeoutSeconds == 90)
            }
        }

        @Test("a disk becomes a volume", .timeLimit(.minutes(8)))
        func addVolume() async throws {
            try await story { stage, browser in
                try await stage.visit("storage")
                try await browser.click(.link, "Use as volume…")
                try await browser.write("archive", into: "Volume name")
                try await browser.click(.button, "Create volume")
                try await browser.see("Volume archive was created.")
                try await browser.click(.link, "Close")
                try await browser.see(row: "Volume archive")
            }
        }

        @Test("votes are counted in another way", .timeLimit(.minutes(8)))
        func quorum() async throws {
            try await story(expecting: ["/quorum - Failed to load resource"]) { stage, browser in
                try await stage.visit("quorum")
                try await browser.click(.button, "Next")
                try await browser.write("90", into: "Pause limit (seconds)")
                _ = try await stage.lab.apus(["cluster", "quorum", "set", "--isolation-limit", "1w"])
                try await browser.click(.button, "Next")
                try await browser.click(.button, "Apply")
                try await browser.see("The quorum configuration was changed by another request.")
                try await browser.click(.button, "Reload form")
                try await browser.click(.button, "Next")
                try await browser.wait(
                    until: "the form has the other change", "find('field', 'Isolation limit (seconds)')?.value === '604800'")
                try await browser.write("none", into: "Isolation limit (seconds)")
                try await browser.write("1.5min", into: "Pause limit (seconds)")
                try await browser.write("3s", into: "Storage heartbeat timeout (ms)")
                try await browser.click(.button, "Next")
                try await browser.see("Stopped after 90 s")
                try await browser.click(.button, "Apply")
                try await browser.click(.link, "Close")
                try await browser.see("Cluster summary")
                let status = try await stage.client("n1").clusterStatus()
                #expect(status.secondsUntilStop == 90 && status.heartbeatTimeoutMilliseconds == 3_000)
            }
        }
    }
}
