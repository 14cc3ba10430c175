import ClusterModel
import Foundation
import SeededRandom
import Testing
import VMDefinitions
import VMImport

@Suite("Hardware of imported VMs")
struct HardwareTests {
    private static func vmx(_ device: String, _ settings: String...) -> String {
        let base = ["config.version=8", "memsize=512", "\(device).present=true", "\(device).fileName=a.vmdk", "ethernet0.present=true"]
        return (base + settings).joined(separator: "\n")
    }

    private static func proxmox(_ settings: String...) -> String { (["memory: 512"] + settings).joined(separator: "\n") }

    private static func hyperV(generation: Int, disks: Int = 1) -> String {
        let drives = (0..<disks).map { #"{"Path": "\#($0).vhdx"}"# }.joined(separator: ",")
        return """
            {"Name": "a", "Generation": \(generation), "MemoryStartup": 536870912, "HardDrives": [\(drives)],
             "NetworkAdapters": [{"SwitchName": "LAN"}]}
            """
    }

    private static func ovf(type: Int, _ controller: String, _ adapter: String) -> String {
        """
        <Envelope><VirtualSystem id="a"><VirtualHardwareSection>
        <Item><ResourceType>4</ResourceType><VirtualQuantity>512</VirtualQuantity></Item>
        <Item><ResourceType>17</ResourceType><Parent>3</Parent></Item>
        <Item><InstanceID>3</InstanceID><ResourceType>\(type)</ResourceType><ResourceSubType>\(controller)</ResourceSubType></Item>
        <Item><ResourceType>10</ResourceType><ResourceSubType>\(adapter)</ResourceSubType></Item>
        </VirtualHardwareSection></VirtualSystem></Envelope>
        """
    }

    private static let libvirt = LibvirtTests.domain(
        devices: """
            <disk><target dev='sda' bus='scsi'/><address controller='1'/></disk><disk><target dev='sdb' bus='scsi'/></disk>
            <disk><target dev='vda'/></disk><controller type='scsi' index='0' model='lsilogic'/>
            <controller type='scsi' index='1' model='virtio-scsi'/><interface><model type='virtio-transitional'/></interface>
            """)

    private static func machine(_ text: String, _ choose: (inout ImportChoices) -> Void = { _ in }) throws -> ImportedMachine {
        try imported("/srv/a", MemoryFiles("/srv/a", text), choose).get()
    }

    /// The chipset, the buses and the models.
    private static func devices(_ machine: ImportedMachine) -> String {
        let definition = machine.definition
        var words = [definition.machineType.contains("q35") ? "q35" : "i440fx"]
        words += definition.disks.map(\.effectiveBus.rawValue)
        words += definition.interfaces.map(\.effectiveModel.rawValue)
        return words.joined(separator: " ")
    }

    private static let cases: [(source: String, devices: String, reason: String)] = [
        (vmx("scsi1:0", "scsi1.virtualDev=PVSCSI", "ethernet0.virtualDev=vmxnet3"), "q35 pvscsi vmxnet3", "pvscsi, as in the source"),
        (vmx("scsi0:0", "scsi0.virtualDev=pvscsi", "firmware=efi"), "q35 sata e1000", "cannot boot from PVSCSI"),
        (vmx("scsi0:0", "scsi0.virtualDev=lsisas1068", "ethernet0.virtualDev=e1000e"), "q35 sata e1000e", "lsisas1068"),
        (vmx("scsi0:0", "scsi0.virtualDev=lsilogic", "guestOS=winNetStandard"), "i440fx ide e1000", "no SATA driver"),
        (vmx("nvme0:0", "guestOS=windows2019srv-64"), "q35 sata e1000", "safe mode"),
        (vmx("ide0:0", "guestOS=windows9-64", "firmware=efi", "uefi.secureBoot.enabled=true"), "q35 sata e1000", "Secure Boot"),
        (vmx("sata0:0", "ide0:0.present=true", "ide0:0.fileName=b.vmdk"), "q35 sata sata e1000", "Q35 has no IDE"),
        (hyperV(generation: 1), "i440fx ide e1000e", "generation 1"),
        (hyperV(generation: 1, disks: 5), "i440fx ide ide ide ide sata e1000e", "is full"),
        (hyperV(generation: 2, disks: 2), "q35 sata sata e1000e", "Disks disk1, disk2 use sata"),
        (ovf(type: 6, "VirtualSCSI", "VmxNet3"), "q35 pvscsi vmxnet3", "apus vm virtio a"),
        (ovf(type: 5, "PIIX4", "PCNet32"), "i440fx ide e1000", "machine type"),
        (ovf(type: 20, "vmware.sata.ahci", "E1000E"), "q35 sata e1000e", "sata, as in the source"),
        (ovf(type: 20, "VirtioSCSI", "virtio-net"), "q35 virtio-scsi virtio", "virtio-scsi, as in the source"),
        (proxmox("scsihw: virtio-scsi-single", "scsi0: l:a", "virtio0: l:b"), "i440fx virtio-scsi virtio", "as in the source"),
        (proxmox("scsi0: l:a", "net0: rtl8139=BC:24:11:2E:C5:4A"), "i440fx sata e1000", "rtl8139"),
        (proxmox("machine: q35", "ide0: l:a", "net0: e1000-82545em=BC:24:11:2E:C5:4A"), "q35 sata e1000", "e1000, as in the source"),
        (libvirt, "q35 virtio-scsi sata virtio virtio", "lsilogic"),
    ]

    @Test("An import keeps the source's devices or substitutes common ones, and states why") func selection() throws {
        for (source, expected, reason) in Self.cases {
            let machine = try Self.machine(source)
            #expect(Self.devices(machine) == expected, "\(source)")
            #expect(machine.hardware.joined().contains(reason), "\(source)")
        }
    }

    @Test("A disk image without a configuration gets the devices of its usual hypervisor") func images() throws {
        let signatures: [([UInt8], String)] = [([0x51, 0x46, 0x49, 0xfb], "q35 virtio virtio"), (Array("KDMV".utf8), "q35 sata e1000e")]
        for (signature, expected) in signatures {
            let files = MemoryFiles("/srv/a", Data(signature) + Data(count: 508))
            let machine = try imported("/srv/a", files) { ($0.memoryMiB, $0.otherBridge) = (512, "br0") }.get()
            #expect(Self.devices(machine) == expected)
        }
    }

    @Test("An override applies to all devices, and an impossible one is rejected") func overrides() throws {
        let source = Self.hyperV(generation: 1, disks: 5)
        let machine = try Self.machine(source) { ($0.diskBus, $0.adapterModel) = (.virtio, .virtio) }
        #expect(!machine.definition.hasDeviceModels)
        #expect(machine.hardware.joined().contains("virtio-win"))
        #expect(throws: ImportProblem.self) { try Self.machine(source) { $0.diskBus = .ide } }
    }

    @Test("Any mix of devices is imported, and its switch to virtio can be undone", arguments: UInt64(0)..<100)
    func roundTrip(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        func pick(_ words: String...) -> String { words[random.below(words.count)] }
        var lines = [
            "machine: " + pick("pc", "q35"), "bios: " + pick("seabios", "ovmf"), "ostype: " + pick("l26", "win11", "wxp"),
            "scsihw: " + pick("lsi", "pvscsi", "virtio-scsi-pci"), pick("cores: 1", "ciuser: admin\nide99: l:cloudinit,media=cdrom"),
        ]
        for index in 0..<(seed % 20) {
            lines.append(pick("ide", "sata", "scsi", "virtio") + "\(index): l:disk\(index),size=1G")
            lines.append("net\(index): model=" + pick("virtio", "e1000", "e1000e", "vmxnet3", "rtl8139"))
        }
        let original = try Self.machine(lines.joined(separator: "\n")).definition
        for only in [nil, VirtioSwitch.Devices.disks, .network] {
            let change = VirtioSwitch(original, only: only)
            var definition = change.definition
            try DefinitionRules.check(definition)
            let hasExpectedDisks = only == .network ? definition.disks == original.disks : !definition.hasEmulatedDisks
            let models = definition.interfaces.compactMap(\.model)
            let hasExpectedAdapters = only == .disks ? definition.interfaces == original.interfaces : models.isEmpty
            #expect(hasExpectedDisks && hasExpectedAdapters)
            for setting in change.undoSettings {
                let parts = setting.components(separatedBy: "=")
                definition = try #require(try VMDefinitionFile.change(definition, parts[0], to: parts[1]))
            }
            #expect(definition == original)
        }
    }
}
