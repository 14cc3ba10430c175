import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// Imports VMs in the browser, from uploaded OVA files and from a real libvirt.
@Suite(.serialized, .timeLimit(.minutes(10)), .enabled(if: geteuid() == 0, "The lab needs root."))
struct ImportWizardTests {
    private static let descriptor = """
        <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1">
        <References><File ovf:href="disk.vmdk" ovf:id="file1"/></References>
        <DiskSection><Disk ovf:capacity="16777216" ovf:diskId="disk1" ovf:fileRef="file1"/></DiskSection>
        <VirtualSystem ovf:id="appliance"><VirtualHardwareSection>
        <Item><ResourceType>4</ResourceType><VirtualQuantity>64</VirtualQuantity></Item>
        <Item><ResourceType>10</ResourceType><Connection>VM Network</Connection><ResourceSubType>VmxNet3</ResourceSubType></Item>
        <Item><ResourceType>14</ResourceType><ElementName>&lt;b&gt;Floppy</ElementName></Item>
        <Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/disk1</HostResource></Item>
        </VirtualHardwareSection></VirtualSystem></Envelope>
        """

    /// Writes 1.ova and 2.ova. The first block of each disk is filled with the number of its file.
    private static let packageScript = """
        cd "$0"
        printf %s "$1" >vm.ovf
        for number in 1 2; do
          qemu-img create -q -f vmdk disk.vmdk 16M
          qemu-io -c "write -q -P $number 0 4k" disk.vmdk
          tar --format=ustar -cf $number.ova vm.ovf disk.vmdk
        done
        """

    @Test("Two OVA files are imported with one network mapping, after a name conflict is resolved")
    func files() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "ova-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await withConsole { stage, browser in
            _ = try await stage.lab.client.check(["sh", "-ec", Self.packageScript, directory, Self.descriptor])
            try await browser.give(file: "\(directory)/1.ova\n\(directory)/2.ova", to: "Files")
            try await browser.click(.button, "Upload")
            try await browser.choose("br0", from: "VM Network")
            try await browser.click(.checkbox, "Thin disks")
            try await checkAccessibility(of: "import settings", browser)
            try await browser.click(.button, "Next")
            try await browser.see("2.ova also gets the name appliance.")
            try await browser.see("<b>Floppy")
            try await checkAccessibility(of: "import plan", browser)
            try await browser.click(.button, "Back")
            try await browser.write("renamed", into: "Name")
            try await browser.choose("Intel E1000E", from: "Adapter model")
            try await browser.click(.button, "Next")
            try await browser.click(.button, "Import 2 VMs")
            let expected: [(String, UInt8, AdapterModel)] = [("renamed", 1, .e1000e), ("appliance", 2, .vmxnet3)]
            for (name, pattern, model) in expected {
                try await wait(for: name, toBe: "Completed", browser)
                let definition = try await verifyDisk(of: name, startsWith: pattern, stage)
                let adapter = definition.interfaces[0]
                #expect(definition.disks[0].isThin == true)
                #expect(adapter.bridge == "br0")
                #expect(adapter.effectiveModel == model)
                try await browser.click(.checkbox, name)
            }
            try await browser.click(.button, "Remove from list…")
            try await browser.click(.button, "Remove")
            try await browser.see("There are no imports.")
        }
    }

    @Test("Of two warm imports, one is canceled, and the other is cut over and rolled back")
    func sourceHost() async throws {
        try await withConsole { stage, browser in
            try await LabSourceHost.with(in: stage.lab) { host in
                try await host.run("for vm in web mail; do truncate -s 16M $vm.raw; define-vm $vm $vm.raw; virsh start $vm --paused; done")
                try await startImports(from: host, browser)
                try await browser.click(.checkbox, "mail")
                try await browser.click(.button, "Cancel import…")
                try await browser.click(.button, "Discard copy")
                try await wait(for: "mail", toBe: "Canceled", browser)
                try await browser.click(.checkbox, "mail")

                try await host.run("guest-io web 0 'write -P 7 0 4k'")
                try await cutOver("web", browser)
                _ = try await verifyDisk(of: "web", startsWith: 7, stage)
                let active = try await host.run("virsh list --name")
                #expect(active == "mail")

                try await browser.see("Shut down web first.")
                try await stage.stop("web")
                try await browser.click(.button, "Roll back…")
                try await browser.click(.button, "Roll back")
                try await wait(for: "web", toBe: "Rolled back", browser)
                try await host.run("virsh start web --paused")
                let remaining = try await stage.client("n1").machines()
                #expect(remaining.isEmpty)
            }
        }
    }

    private func startImports(from host: LabSourceHost, _ browser: Browser) async throws {
        try await browser.click(.radio, "libvirt or Proxmox VE host")
        try await browser.write(host.address, into: "Host")
        try await browser.click(.button, "Connect")
        try await browser.see(host.fingerprint())
        try await browser.click(.button, "Trust host key")
        try await browser.see("Authorize the node")
        let key: String = try await browser.value("document.querySelector('.shell-line code').textContent")
        try await host.authorize(key)
        try await browser.click(.button, "Connect")
        try await browser.click(.button, "Select all")
        try await checkAccessibility(of: "import source", browser)
        try await browser.click(.button, "Next")
        try await browser.see("Disk bus")
        try await browser.click(.button, "Next")
        try await browser.click(.button, "Import 2 VMs")
        for name in ["web", "mail"] { try await wait(for: name, toBe: "Ready for cutover", browser) }
        try await checkAccessibility(of: "import list", browser)
    }

    /// The source VM has no guest that could shut down, so the cutover powers it off.
    private func cutOver(_ name: String, _ browser: Browser) async throws {
        try await browser.click(.checkbox, name)
        try await browser.click(.button, "Cut over…")
        try await browser.write("soon", into: "Shutdown timeout")
        try await browser.click(.button, "Cut over")
        try await browser.see("Invalid timeout.")
        try await browser.write("1s", into: "Shutdown timeout")
        try await browser.click(.checkbox, "Power off the source VM")
        try await browser.click(.button, "Cut over")
        try await wait(for: name, toBe: "Completed", browser)
    }

    /// Ignores the rows of the task list, which can contain the same words.
    private func wait(for name: String, toBe phase: String, _ browser: Browser) async throws {
        let condition = "find('checkbox', '\(name)')?.closest('tr')?.querySelector('.condition')?.textContent === '\(phase)'"
        try await browser.wait(until: "the import of \(name) is \(phase)", within: .seconds(120), condition)
    }

    private func verifyDisk(of name: String, startsWith pattern: UInt8, _ stage: ConsoleStage) async throws -> VMDefinition {
        let machine = try await stage.client("n1").machine(VMName(unchecked: name)).machine
        let image = try await LabImage.disk(machine.definition.disks[0].name, of: machine.name, in: stage.lab)
        let file = NSTemporaryDirectory() + "block-\(UUID().uuidString)"
        defer { unlink(file) }
        try await image.copyFirstBlock(to: file)
        #expect(try Data(contentsOf: URL(filePath: file)) == Data(repeating: pattern, count: 4_096))
        return machine.definition
    }

    private func checkAccessibility(of page: String, _ browser: Browser) async throws {
        try await browser.picture(page)
        let barriers = try await browser.barriers(pictures: ".extents")
        #expect(barriers.isEmpty, "\(page)")
    }

    /// Opens the wizard on a cluster with one node.
    private func withConsole(_ body: @Sendable (ConsoleStage, Browser) async throws -> Void) async throws {
        try await ConsoleStage.withCluster(nodes: 1) { stage, browser in
            try await browser.look(.desk)
            try await stage.visit("machines")
            try await browser.click(.link, "Import VMs…")
            try await body(stage, browser)
        }
    }
}
