import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// Everyday VM operations, cluster policies, the dashboard and the task history.
    @Suite struct OperationsTests {
        @Test("a VM is converted, paused, saved, reset, restarted and reverted", .timeLimit(.minutes(8)))
        func power() async throws {
            try await story(expecting: ["/snapshots - Failed to load resource"]) { stage, browser in
                let name = try await create("daily", isThin: false, stage)
                try await stage.visit("machines/daily")
                try await browser.click(.button, "Disks")
                try await browser.click(.link, "Convert disks…")
                try await browser.click(.button, "Convert to thin")
                try await browser.click(.link, "Hardware")
                try await browser.see(row: "root", "thin")
                try await browser.click(.button, "Start")
                try await browser.click(.button, "Pause")
                try await browser.see("Paused on")
                try await browser.click(.button, "Resume")
                try await browser.see("Running on")
                try await confirm("Save state", browser)
                try await browser.see("Saved on")
                try await browser.click(.button, "Start")
                try await confirm("Reset", browser)
                try await waitForTask("Resetting daily", stage)
                try await browser.click(.button, "Restart…")
                try await browser.click(.checkbox, "Power off instead")
                try await browser.click(.button, "Restart")
                try await waitForTask("Restarting daily", stage)
                try await browser.see("Running on")

                try await browser.click(.link, "Snapshots")
                try await browser.click(.button, "Take snapshot…")
                try await browser.write("not/valid", into: "Name")
                try await browser.write("Before the <b>update</b>", into: "Description")
                try await browser.click(.checkbox, "Include memory")
                try await browser.click(.button, "Take snapshot")
                try await browser.wait(until: "the dialog shows the error", "document.querySelector('dialog .refused')")
                try await browser.picture("rejected dialog")
                try await browser.write("Before patching 2027-01", into: "Name")
                try await browser.click(.button, "Take snapshot")
                try await browser.see(row: "Before patching 2027-01", "Before the <b>update</b>", "iB")
                try await browser.click(.button, "Revert… Before patching 2027-01")
                try await browser.write("daily", into: "Type")
                try await browser.click(.button, "Revert")
                try await waitForTask("Reverting daily", stage)
                try await browser.see("Running on")
                // The list also follows changes from the command line.
                _ = try await apus("vm snapshot create daily second", stage)
                try await browser.see(row: "second", "Revert")
                try await browser.picture("snapshots")

                try await confirm("Save state", browser)
                try await browser.click(.button, "Discard saved state…")
                try await browser.click(.button, "Discard")
                try await browser.see("Stopped on")
                try await delete([name], stage)
            }
        }

        @Test("limits, start order and balancing are set, and a node failure is predicted", .timeLimit(.minutes(8)))
        func settings() async throws {
            try await story { stage, browser in
                let names = [try await create("ldap", stage), try await create("crm", stage)]
                try await stage.visit("machines/crm/hardware")
                try await browser.click(.button, "Edit… Processors")
                try await browser.write("", into: "vCPUs")
                try await browser.type("8")
                #expect(try await browser.value("find('field', 'vCPUs').value") == "8")
                try await browser.click(.button, "Cancel")
                try await browser.click(.button, "Edit… Disk root")
                try await browser.click(.button, "Limits")
                try await browser.write("500", into: "IOPS limit")
                try await browser.picture("limits")
                try await browser.save()
                try await browser.see("Limit: 500 IOPS")
                try await browser.click(.link, "High availability…")
                try await browser.write("ldap", into: "Start after")
                try await browser.click(.option, "ldap")
                try await browser.choose("A TCP port", from: "Ready when")
                try await browser.write("389", into: "Port")
                try await browser.choose("Save", from: "On node drain")
                try await browser.picture("start order")
                try await browser.click(.button, "Save")
                try await browser.see("Save until the node is resumed Starts after ldap Ready when TCP port 389 is open")

                for state in ["on", "off"] {
                    try await stage.visit("balancing")
                    try await browser.click(.checkbox, "Enable automatic balancing")
                    try await browser.click(.button, "Save")
                    try await browser.see("Automatic balancing is \(state).")
                }

                _ = try await stage.client("n1").startMachine(names[0])
                try await stage.visit("what-if")
                try await browser.click(.checkbox, stage.owner(of: "ldap"))
                try await browser.see(row: "ldap", "Restarts on")
                try await browser.picture("what if")
                try await browser.press("k", with: .control)
                try await browser.type("migrate")
                try await browser.click(.option, "ldap: Migrate")
                try await browser.see("Best node:")
                try await browser.picture("best node")
                try await stage.stop("ldap")
                try await delete(names, stage)
            }
        }

        @Test("a YAML file is applied, and its VM appears on the dashboard and in the search", .timeLimit(.minutes(8)))
        func apply() async throws {
            try await story(expecting: ["/apply - Failed to load resource"]) { stage, browser in
                try await stage.visit("apply")
                try await browser.write("{name: aaa, memory: much}", into: "YAML")
                try await browser.click(.button, "Show plan")
                try await browser.see("apus.yaml:1")
                try await browser.write(
                    "{name: aaa, memory: 64 MiB, vcpus: 1, tags: [declared], disks: [{name: root, size: 64 MiB}]}", into: "YAML")
                try await browser.click(.button, "Show plan")
                try await browser.see(row: "aaa", "Planned")
                try await browser.picture("apply")
                try await browser.click(.button, "Apply")
                try await browser.see(row: "aaa", "Done")
                try await stage.visit("")
                try await browser.see("aaa Stopped")
                try await browser.wait(
                    until: "the volume is listed", "/csv1.* of 8 GiB/.test(document.querySelector('.cards').textContent)")
                try await browser.picture("dashboard")
                for (text, page) in [("csv1", "storage/csv1"), ("declared", "machines?tag=declared")] {
                    try await browser.press("k", with: .control)
                    try await browser.type(text)
                    try await browser.click(.option, text)
                    try await browser.wait(until: "\(page) is open", "location.hash === '#/\(page)'")
                }
                try await delete([VMName(unchecked: "aaa")], stage)
            }
        }

        @Test(
            "a backup is one task, tasks survive a power failure, and the console cancels a task of another node", .timeLimit(.minutes(8)))
        func tasks() async throws {
            try await story { stage, browser in
                let name = try await create("logged", on: "n2", stage)
                let owner = try await stage.owner(of: "logged")
                // One request is forwarded to the owner, and the other is not.
                for node in ["n1", "n2"] { _ = try await apus("vm backup logged /var/lib/apus/backup-\(node)", at: node, stage) }
                let repeated = try await stage.node(owner).exec(arguments("vm backup logged /var/lib/apus/backup-n1"))
                #expect(!repeated.isSuccess)
                _ = try await apus("vm set logged vcpus=2", at: "n2", stage)
                let n2 = try stage.node("n2")
                try await requireEventually(within: 30) {
                    FileManager.default.contents(atPath: n2.stateFolder + "/tasks.json").map {
                        String(decoding: $0, as: UTF8.self).contains("Changing logged")
                    } ?? false
                }
                try await n2.powerOff()
                try await n2.powerOn()
                try await requireEventually(within: 90) {
                    // The socket is missing until the service has started.
                    (try? await stage.client("n2").clusterStatus().isOpen) == true
                }
                try await stage.visit("tasks", at: "n2")
                try await browser.see(row: "Changing logged", "root", "n2")
                try await browser.see(row: "Backing up logged", "Failed", "already contains")
                try await browser.picture("tasks")
                let lines = try await apus("tasks logged", at: "n2", stage).split(separator: "\n")
                #expect(lines.count { $0.contains("Backing up logged") } == 3, "\(lines)")

                // The VM has failed over if n2 was off for long enough.
                let worker = try stage.node(await stage.owner(of: "logged"))
                try await stage.visit("tasks", at: worker.name == n2.name ? "n1" : "n2")
                let hold = try worker.hold("disk-copied")
                defer { try? hold.release() }
                _ = try await apus("vm convert-disks logged thick --detach", at: worker.name.rawValue, stage)
                try await browser.click(.button, "Cancel")
                try await browser.see(row: "Converting disks of logged", "canceled by anna")
                try await delete([name], stage)
            }
        }

        private func create(_ name: String, isThin: Bool = true, on node: String = "n1", _ stage: ConsoleStage) async throws -> VMName {
            let definition = VMDefinition.sample(name, disks: [VMDisk(name: "root", byteCount: 64 << 20, isThin: isThin ? true : nil)])
            return try await stage.client(node).createMachine(CreateMachineRequest(definition: definition)).machine.name
        }

        private func delete(_ names: [VMName], _ stage: ConsoleStage) async throws {
            try await stage.browser.closePage()
            for name in names { _ = try await stage.client("n1").deleteMachine(name) }
        }

        private func confirm(_ action: String, _ browser: Browser) async throws {
            try await browser.click(.button, action + "…")
            try await browser.click(.button, action)
        }

        private func waitForTask(_ title: String, _ stage: ConsoleStage) async throws {
            let client = try stage.client("n1")
            let isDone = try await eventually(within: 60) { try await client.tasks().contains { $0.title == title && $0.outcome == .done } }
            try #require(isDone, "\(title)")
        }

        private func arguments(_ command: String) throws -> [String] {
            let program = URL(filePath: try LabTools.find().apusd).deletingLastPathComponent().appending(path: "apus").path
            return [program] + command.split(separator: " ").map(String.init)
        }

        private func apus(_ command: String, at node: String = "n1", _ stage: ConsoleStage) async throws -> String {
            try await stage.node(node).check(arguments(command))
        }
    }
}
