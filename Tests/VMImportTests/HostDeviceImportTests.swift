import ClusterModel
import Testing
import VMImport

@Suite("Import of host devices")
struct HostDeviceImportTests {
    private static let proxmox = "name: a\nmemory: 512\ncores: 1\nscsi0: s:a,size=1G\n"
    private static let vmware = """
        config.version = "8"
        displayName = "a"
        memSize = "512"
        scsi0:0.present = "TRUE"
        scsi0:0.fileName = "a.vmdk"

        """

    private static func libvirt(_ device: String) -> String {
        """
        <domain type='kvm'><name>a</name><memory unit='MiB'>512</memory><os><type arch='x86_64' machine='q35'>hvm</type></os><devices>
        <disk type='file' device='disk'><source file='/a.img'/><target dev='vda' bus='virtio'/></disk>\(device)</devices></domain>
        """
    }

    @Test(
        "Only a VM with host devices gets the advice to map them, and no device is assigned",
        arguments: [
            ("/100.conf", proxmox + "hostpci0: 0000:01:00,pcie=1\n", true), ("/100.conf", proxmox + "usb1: host=1-2\n", true),
            ("/100.conf", proxmox + "hookscript: local:snippets/a\n", false),
            ("/a.xml", libvirt("<hostdev mode='subsystem' type='pci'><source><address bus='0x01'/></source></hostdev>"), true),
            ("/a.xml", libvirt("<controller type='usb'/>"), false), ("/a.vmx", vmware + "pciPassthru0.present = \"TRUE\"", true),
            ("/a.vmx", vmware + "usb.present = \"TRUE\"", false),
        ])
    func advice(path: String, text: String, hasDevices: Bool) throws {
        let machine = try imported(path, MemoryFiles(path, text)).get()
        #expect(machine.findings.count { $0.outcome == .dropped && $0.message.contains("apus device add") } == (hasDevices ? 1 : 0))
        #expect(!machine.definition.hasHostDevices)
    }
}
