import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import TestSupport
import Testing

extension ConsoleTests {
    /// The Create VM wizard, as a new user uses it.
    @Suite struct FirstVMTests {
        @Test("a Windows VM starts from an uploaded ISO file, with hardware that needs no drivers", .timeLimit(.minutes(8)))
        func windows() async throws {
            let folder = try TemporaryPath.directory("first-vm")
            let iso = folder.path + "/Win11_x64.iso"
            try Data(repeating: 1, count: 2 << 20).write(to: URL(filePath: iso))
            defer { withExtendedLifetime(folder) {} }
            try await story { stage, browser in
                let (client, name) = (try stage.client("n1"), VMName(unchecked: "desk1"))
                try await stage.visit("create-machine")
                try await browser.click(.radio, "Windows 11")
                try await browser.write("DESK1", into: "Name")
                try await browser.give(file: iso, to: "Upload an ISO file")
                try await browser.wait(until: "the image is selected", "find('list', 'Installation media').value === 'win11-x64'")
                try await browser.see("Switch to virtio")
                #expect(try await browser.barriers(pictures: ".extents").isEmpty)
                try await browser.click(.button, "Next")
                try await browser.write("4096", into: "Memory")
                try await browser.see("No node can start this VM. It needs 4 TiB of memory")
                try await browser.write("256 MiB", into: "Memory")
                try await browser.see("This overcommits")
                try await browser.write("64 MiB", into: "Disk size")
                try await browser.choose("csv1", from: "Volume")
                try await browser.click(.button, "Next")
                try await browser.see("Firmware UEFI Secure Boot Enabled TPM TPM 2.0 Disks system (64 MiB, thin, SATA)")
                try await browser.click(.button, "Create VM")
                try await browser.wait(until: "the display is connected", within: .seconds(120), "usable('button', 'Ctrl-Alt-Del')")

                let vm = try await client.machine(name).machine.definition
                #expect(vm.guest == .windows && vm.hasSecureBoot && vm.hasTPM)
                #expect(vm.disks.map(\.bus) == [.sata] && vm.interfaces.map(\.model) == [.e1000e])
                #expect(vm.cdroms?.map(\.image?.rawValue) == ["win11-x64"])
                try await stage.visit("images")
                try await browser.see(row: "Win11_x64", "DESK1")
                try await stage.stop(name.rawValue)
                try await client.call(Endpoints.purgeMachine, name)
                try await browser.click(.button, "Remove the image Win11_x64")
                try await browser.click(.button, "Remove")
                try await browser.wait(until: "the image is removed", "rows(['Win11_x64']).length === 0")
            }
        }

        @Test("the wizard asks before it discards entries, and stores only the hash of a password", .timeLimit(.minutes(8)))
        func password() async throws {
            try await story { stage, browser in
                let (client, name) = (try stage.client("n1"), VMName(unchecked: "cloud9"))
                try await stage.visit("create-machine")
                try await browser.write(name.rawValue, into: "Name")
                try await browser.click(.link, "Images")
                try await browser.see("Leave this form?")
                try await browser.click(.button, "Cancel")
                try await browser.choose("File on this node", from: "Source image")
                try await browser.write(ConsoleStage.image, into: "Image path")
                try await browser.click(.button, "Next")
                try await browser.write("64 MiB", into: "Disk size")
                try await browser.choose("csv1", from: "Volume")
                try await browser.click(.button, "Next")
                try await browser.write("anna", into: "Guest account")
                try await browser.write("fir tree", into: "Guest password")
                try await browser.click(.button, "Next")
                try await browser.click(.checkbox, "Start after creation")
                try await browser.click(.button, "Create VM")
                try await browser.see(row: name.rawValue, "Stopped")

                let cloudInit = try #require(try await client.machine(name).machine.definition.cloudInit)
                #expect(cloudInit.user == "anna" && cloudInit.passwordHash?.hasPrefix("$6$") == true)
                try await browser.closePage()
                try await client.call(Endpoints.purgeMachine, name)
            }
        }
    }
}
