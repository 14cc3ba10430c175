import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Machines of VMware from their folder")
struct VMwareTests {
    /// In the form of ESXi 7.
    static let esxi = """
        .encoding = "UTF-8"
        config.version = "8"
        virtualHW.version = "17"
        nvram = "web.nvram"
        pciBridge0.present = "TRUE"
        floppy0.present = "FALSE"
        numvcpus = "4"
        memSize = "8192"
        firmware = "efi"
        uefi.secureBoot.enabled = "TRUE"
        scsi0.virtualDev = "pvscsi"
        scsi0.present = "TRUE"
        sata0.present = "TRUE"
        scsi0:1.deviceType = "scsi-hardDisk"
        scsi0:1.fileName = "/vmfs/volumes/5f0c/web/data.vmdk"
        scsi0:1.present = "TRUE"
        scsi0:0.deviceType = "scsi-hardDisk"
        scsi0:0.fileName = "web.vmdk"
        scsi0:0.present = "TRUE"
        sata0:0.deviceType = "cdrom-image"
        sata0:0.fileName = "/vmfs/volumes/iso/debian.iso"
        sata0:0.present = "TRUE"
        ethernet0.virtualDev = "vmxnet3"
        ethernet0.networkName = "VM Network"
        ethernet0.addressType = "vpx"
        ethernet0.generatedAddress = "00:50:56:aa:bb:cc"
        ethernet0.present = "TRUE"
        displayName = "Web |22shop|22"
        guestOS = "debian11-64"
        uuid.bios = "42 21 0c 5e 4c 8b 13 ce-a7 0e 2f 1d 3c 4b 5a 69"
        sched.cpu.affinity = "0,1"
        annotation = "Call Anna|0Afirst"
        """
    private static let parts = """
        # Disk DescriptorFile
        version=1
        CID=fffffffe
        parentCID=ffffffff
        createType="vmfs"

        RW 41943040 VMFS "web-flat.vmdk"
        """

    private static func machine(_ lines: String..., choose: (inout ImportChoices) -> Void = { _ in }) throws -> ImportedMachine {
        let text = "config.version = \"8\"\nmemsize = \"512\"\n" + lines.joined(separator: "\n")
        return try imported("/srv/a.vmx", MemoryFiles("/srv/a.vmx", text, beside: ["a.vmdk", "b.vmdk"]), choose).get()
    }

    @Test("A folder from a datastore of ESXi", arguments: ["/srv/web/web.vmx", "/srv/web"]) func esxi(path: String) throws {
        var files = MemoryFiles("/srv/web/web.vmx", Self.esxi, beside: ["web-flat.vmdk", "data-flat.vmdk", "web.nvram"])
        files.contents["/srv/web/web.vmdk"] = Data(Self.parts.utf8)
        let machine = try imported(path, files).get()
        let definition = machine.definition
        #expect(definition.spelledName.description == "Web \"shop\"")
        #expect((definition.memoryMiB, definition.vcpus, definition.firmware) == (8_192, 4, .uefi))
        #expect(definition.id == UUID(uuidString: "42210c5e-4c8b-13ce-a70e-2f1d3c4b5a69") && definition.guest == nil)
        #expect(definition.disks.map(\.name) == ["scsi0-0", "scsi0-1"])
        #expect(definition.disks.map { $0.byteCount >> 30 } == [20, 0])
        // Of the second the text is missing, which only says where the data is.
        #expect(machine.images == ["scsi0-0": "/srv/web/web.vmdk", "scsi0-1": "/srv/web/data-flat.vmdk"])
        #expect(definition.interfaces.map(\.mac.description) == ["00:50:56:aa:bb:cc"])
        #expect(definition.interfaces.map(\.bridge) == ["VM-Network"])
        for word in [
            "sata0:0 with \"/vmfs/volumes/iso/debian.iso\"", "Call Anna", "Secure Boot", "\"sched.cpu.affinity\"", "\"pciBridge\"",
        ] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
        #expect(machine.findings.filter { $0.message.contains("floppy") }.map(\.outcome) == [.ignored])
    }

    @Test("Workstation on Windows: backslashes, any letter case, an address of one's own") func workstation() throws {
        let machine = try Self.machine(
            "SCSI0:0.FILENAME = \"C:\\VMs\\a\\a.vmdk\"", "scsi0:0.present = true", "guestos = \"winNetEnterprise\" # 2003",
            "ethernet0.present = \"TRUE\"", "ethernet0.connectionType = \"nat\"", "ethernet0.addressType = \"static\"",
            "ethernet0.address = \"00-50-56-00-00-01\"", "ethernet0.generatedAddress = \"00:0c:29:00:00:01\"", "rtc.diffFromUTC = \"0\"")
        let definition = machine.definition
        #expect((definition.name.rawValue, definition.guest, definition.clock) == ("a", .windows, .utc))
        #expect(machine.images == ["scsi0-0": "/srv/a.vmdk"] && definition.interfaces.map(\.mac.description) == ["00:50:56:00:00:01"])
        #expect(definition.interfaces.map(\.bridge) == ["nat"])
    }

    @Test("The disk to boot from is the first; what was off is not there") func order() throws {
        let disks = [
            "ide0:0.fileName = \"a.vmdk\"\nide0:0.present = \"TRUE\"", "scsi1:2.fileName = \"b.vmdk\"\nscsi1:2.present = \"TRUE\"",
        ]
        let guess = try Self.machine(disks[0], disks[1])
        #expect(guess.definition.disks.map(\.name) == ["scsi1-2", "ide0-0"] && guess.leftOut.contains { $0.contains("is a guess") })
        let told = try Self.machine(disks[0], disks[1], "bios.hddOrder = \"ide0:0,scsi1:2\"")
        #expect(told.definition.disks.map(\.name) == ["ide0-0", "scsi1-2"] && !told.leftOut.contains { $0.contains("is a guess") })
        let off = try Self.machine(disks[0], disks[1], "scsi1.present = \"FALSE\"", "ethernet0.present = \"FALSE\"")
        #expect(off.definition.disks.map(\.name) == ["ide0-0"] && off.leftOut.contains { $0.contains("\"b.vmdk\", was disabled") })
        #expect(off.definition.interfaces.isEmpty)
    }

    @Test(
        "Disks that are not whole are told before anything is copied",
        arguments: [
            ("parentCID=ffffffff\nRW 8 SPARSE \"a-s001.vmdk\"\nRW 8 SPARSE \"a-s002.vmdk\"", "needs its data in \"a-s002.vmdk\""),
            ("parentCID=12345678\nRW 8 VMFSSPARSE \"a-delta.vmdk\"", "is a snapshot delta"),
            ("parentCID=ffffffff\nRW 8 VMFSRDM \"a-rdm.vmdk\"", "raw device mapping (RDM) of a LUN"),
        ])
    func parts(description: String, words: String) throws {
        let text = "config.version = \"8\"\nmemsize = \"512\"\nscsi0:0.present = \"TRUE\"\nscsi0:0.fileName = \"a.vmdk\""
        var files = MemoryFiles("/srv/a.vmx", text, beside: ["a-s001.vmdk"])
        files.contents["/srv/a.vmdk"] = Data("# Disk DescriptorFile\r\n\(description.replacing("\n", with: "\r\n"))\r\n".utf8)
        let machine = try imported("/srv/a.vmx", files).get()
        #expect(machine.images.isEmpty && machine.missingImages["scsi0-0"]?.contains(words) == true, "\(machine.missingImages)")
    }

    @Test(
        "Names are read in the encoding that the file says",
        arguments: [("Shift_JIS", String.Encoding.shiftJIS), ("windows-1251", .windowsCP1251)])
    func encoding(name: String, encoding: String.Encoding) throws {
        let network = name == "Shift_JIS" ? "機械" : "Сеть"
        let text = """
            .encoding = "\(name)"
            config.version = "8"
            memsize = "512"
            ethernet0.present = "TRUE"
            ethernet0.networkName = "\(network)"
            """
        let data = try #require(text.data(using: encoding))
        let machine = try imported("/a.vmx", MemoryFiles("/a.vmx", data)) { $0.bridges = [network: "br7"] }.get()
        #expect(machine.definition.interfaces.map(\.bridge) == ["br7"])
    }
}
