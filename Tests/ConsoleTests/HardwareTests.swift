import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import TestSupport
import Testing

extension ConsoleTests {
    /// The hardware list of a VM, its dialogs, and the ways to reach them.
    @Suite struct HardwareTests {
        @Test("each device has its own dialog, and a stale dialog cannot save", .timeLimit(.minutes(8)))
        func devices() async throws {
            let name = VMName(unchecked: "rig")
            try await story(cleanUp: purging(name)) { stage, browser in
                let client = try stage.client("n1")
                _ = try await client.createMachine(
                    CreateMachineRequest(definition: .sample(name, disks: [VMDisk(name: "root", byteCount: 64 << 20, isThin: true)])))
                try await stage.visit("machines/rig/hardware")

                try await browser.click(.button, "Edit… Memory")
                try await browser.write("1024", into: "Memory")
                try await browser.see("A number without a unit is in GiB, so this is 1 TiB.")
                try await browser.write("0.5", into: "Memory")
                try await browser.click(.checkbox, "Enable dynamic memory")
                try await browser.write("0.125", into: "Dynamic minimum")
                try await browser.see("apus vm set rig memory=512MiB minMemory=128MiB")
                #expect(try await browser.barriers(within: "dialog", pictures: ".rack").isEmpty)
                try await browser.save()
                try await browser.see(row: "Memory", "512 MiB", "Dynamic, at least 128 MiB")

                try await browser.click(.button, "Add disk…")
                try await browser.write("64", into: "Size")
                try await browser.see("This overcommits")
                try await browser.write("32 MiB", into: "Size")
                try await browser.save()
                try await browser.click(.button, "Detach… Disk data1")
                try await browser.click(.button, "Detach")
                try await browser.click(.button, "Reattach Detached disk data1")
                try await browser.see(row: "Disk data1", "32 MiB, thin", "Detach")

                try await browser.click(.button, "Add network adapter…")
                try await browser.click(.button, "Firewall")
                try await browser.choose("Accept", from: "Inbound policy")
                try await browser.save()
                try await browser.see(row: "Adapter net1", "inbound accept")

                try await browser.click(.link, "Options")
                try await browser.click(.button, "Edit… Backup")
                try await browser.click(.checkbox, "This VM needs a backup")
                _ = try await stage.lab.apus(["vm", "set", "rig", "vcpus=2"])
                try await browser.click(.button, "Reload form")
                try await browser.click(.checkbox, "This VM needs a backup")
                try await browser.save()

                let vm = try await client.machine(name).machine.definition
                #expect(vm.needsBackup == false && vm.vcpus == 2 && vm.minMemoryMiB == 128)
                #expect(vm.disks.map(\.name) == ["root", "data1"] && vm.interfaces.map(\.inboundPolicy) == [.accept])
            }
        }

        @Test("a VM keeps its typed name, and gets another ISO on its display page", .timeLimit(.minutes(8)))
        func namesAndMedia() async throws {
            let folder = try TemporaryPath.directory("media")
            let iso = folder.path + "/Driver Pack_2027.iso"
            try Data(repeating: 1, count: 1 << 20).write(to: URL(filePath: iso))
            defer { withExtendedLifetime(folder) {} }
            let name = VMName(unchecked: "win11-pc01")
            try await story(cleanUp: purging(name)) { stage, browser in
                let client = try stage.client("n1")
                var definition = VMDefinition.sample("draft")
                definition.vnc = true
                definition.cdroms = [CDROMDrive(image: nil)]
                _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                try await stage.visit("machines/draft")
                try await run("rename draft", select: "draft: Rename", browser)
                try await browser.write("WIN11-PC01", into: "Name")
                try await browser.click(.button, "Rename")
                try await browser.see("All events for WIN11-PC01")
                try await browser.wait(
                    until: "the tree shows the VM", "document.querySelector('.tree [aria-current]')?.title === 'WIN11-PC01'")

                try await browser.click(.button, "Start")
                try await browser.see("Running on")
                for group in ["Advanced", "Backup", "Disks"] {
                    try await browser.click(.button, group)
                    try await browser.wait(
                        until: "all actions are in view",
                        """
                        document.querySelector('#actions details:last-of-type').getBoundingClientRect().bottom
                          <= document.querySelector('#actions').getBoundingClientRect().bottom
                        """)
                }

                try await browser.click(.link, "Open console")
                try await browser.click(.button, "Change ISO…")
                try await browser.give(file: iso, to: "Upload an ISO file")
                try await browser.wait(until: "the image is selected", "find('field', 'CD-ROM drive 1').value === 'Driver Pack_2027'")
                try await browser.save()
                #expect(try await client.machine(name).machine.definition.cdroms?.map(\.image?.rawValue) == ["driver-pack-2027"])

                try await stage.visit("events")
                try await run("mount iso win11", select: "WIN11-PC01: Change ISO", browser)
                try await browser.write("Empty", into: "CD-ROM drive 1")
                try await browser.press(.enter)
                try await browser.save()
                #expect(try await client.machine(name).machine.definition.cdroms?.map(\.image) == [nil])
            }
        }

        private func run(_ command: String, select result: String, _ browser: Browser) async throws {
            try await browser.press("k", with: .control)
            try await browser.write(command, into: "Search or run a command")
            try await browser.click(.option, result)
        }

        private func purging(_ name: VMName) -> (ConsoleStage) async throws -> Void {
            { stage in
                let client = try stage.client("n1")
                if try await client.machine(name).state != .stopped { try await stage.stop(name.rawValue) }
                try await client.call(Endpoints.purgeMachine, name)
            }
        }
    }
}
