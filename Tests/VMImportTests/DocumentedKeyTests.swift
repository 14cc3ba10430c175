import ClusterModel
import Foundation
import Testing
import VMImport

/// Goal: no setting of a source is lost silently.
/// Method: set each documented key in a small VM. The preview must list the key, or its value must change the result.
@Suite("Every setting is carried over or listed")
struct DocumentedKeyTests {
    enum Source: CaseIterable {
        case libvirt, proxmox, ovfDisk, ovfAdapter, ovfProcessor, ovfMemory, vmx, hyperV

        var keys: [[String]] {
            switch self {
            case .libvirt: DocumentedKeys.paths(in: DocumentedKeys.libvirt)
            case .proxmox: DocumentedKeys.paths(in: DocumentedKeys.proxmox)
            case .ovfDisk: DocumentedKeys.paths(in: DocumentedKeys.ovf)
            case .ovfAdapter, .ovfProcessor, .ovfMemory: DocumentedKeys.paths(in: DocumentedKeys.ovf).filter { $0.contains("Item") }
            case .vmx: DocumentedKeys.paths(in: DocumentedKeys.vmx)
            case .hyperV: DocumentedKeys.paths(in: DocumentedKeys.hyperV)
            }
        }

        /// A VM in which each setting that Apus reads has an effect. A key changes the last device of its kind.
        var vm: SourceTree {
            switch self {
            case .libvirt:
                SourceTree(
                    "domain",
                    """
                    name=a memory=1048576 os(@firmware=efi) devices(
                    disk(source(@file=/a) target(@dev=vda) boot(@order=9)) disk(source(@file=/b) target(@dev=sda) boot(@order=10))
                    interface(source(@bridge=br0)))
                    """)
            case .proxmox:
                SourceTree(
                    "",
                    """
                    name=a memory(current=512) cores=1 bios=ovmf scsi0(file=s:a) ide0(file=s:b) sata0(file=s:c) virtio0(file=s:d)
                    net0(model=virtio) ipconfig0(ip=dhcp) ide2(file=s:cloudinit media=cdrom)
                    """)
            case .ovfDisk: Self.ovf(last: 3)
            case .ovfAdapter: Self.ovf(last: 2)
            case .ovfProcessor: Self.ovf(last: 1)
            case .ovfMemory: Self.ovf(last: 0)
            case .vmx:
                SourceTree(
                    "",
                    "config.version=8 displayName=a memsize=512 firmware=efi scsi0:0.present=TRUE scsi0:0.fileName=a ethernet0.present=TRUE"
                )
            case .hyperV:
                SourceTree("", "VMName=a Generation=2 MemoryStartup=1073741824 HardDrives(Path=a) NetworkAdapters(SwitchName=br0)")
            }
        }

        private static func ovf(last: Int) -> SourceTree {
            var items = [
                "Item(ResourceType=4 VirtualQuantity=512)", "Item(ResourceType=3 VirtualQuantity=2)",
                "Item(ResourceType=10 Connection=br0)",
                "Item(ResourceType=17 HostResource=/disk/d InstanceID=d)",
            ]
            items.append(items.remove(at: last))
            return SourceTree(
                "Envelope",
                """
                References(File(@id=f @href=a)) DiskSection(Disk(@diskId=d @fileRef=f @capacity=1048576))
                VirtualSystem(Name=a VirtualHardwareSection(Item(ResourceType=17 BootOrder=9) \(items.joined(separator: " ")))
                Machine(Hardware(Network(Adapter(@enabled=true)))))
                """)
        }

        func text(of tree: SourceTree) -> String {
            switch self {
            case .libvirt, .ovfDisk, .ovfAdapter, .ovfProcessor, .ovfMemory: tree.xml
            case .proxmox: tree.proxmox
            case .vmx: tree.vmx
            case .hyperV: tree.json
            }
        }

        /// Returns nil if the import rejects the file, which is not silent either.
        func result(of tree: SourceTree) -> ImportedMachine? { result(of: Data(text(of: tree).utf8)) }

        func result(of file: Data) -> ImportedMachine? {
            try? MachineImport.machine(
                at: "/vm", in: MemoryFiles("/vm", file), newID: UUID(uuid: (1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)))
        }
    }

    @Test("A documented or unknown key changes the VM, or appears in the preview", arguments: Source.allCases)
    func keys(source: Source) throws {
        let vm = source.vm
        try #require(source.result(of: vm) != nil)
        let keys = source.keys
        let parents = Set(keys.map { Array($0.dropLast()) })
        // A subtree that the preview lists as a whole is checked with one import, because libvirt has thousands of keys.
        var listed: [String]?
        for (index, path) in keys.enumerated() where listed.map(path.starts(with:)) != true {
            guard parents.contains(path) else {
                #expect(isAccountedFor(path, in: vm, of: source), "\(path.joined(separator: "/")) is lost silently")
                continue
            }
            let leaves = keys[index...].prefix { $0.starts(with: path) }.filter { !parents.contains($0) }
            if !vm.has(path[...]) {
                let complete = leaves.reduce(vm) { $0.setting($1[...], to: "7") }
                if source.result(of: complete)?.lists(path, exactly: true) == true { listed = path }
            }
            if source == .libvirt, Self.elementsWithText.contains(path) {
                #expect(isAccountedFor(path, in: vm, of: source), "The text of \(path.joined(separator: "/")) is lost silently")
            }
        }
    }

    /// The libvirt elements that Apus reads, and that have both a value and attributes.
    private static let elementsWithText = [["os", "type"], ["os", "loader"], ["os", "nvram"], ["vcpu"], ["memory"], ["cpu", "model"]]

    private func isAccountedFor(_ path: [String], in vm: SourceTree, of source: Source) -> Bool {
        func result(_ value: String?) -> ImportedMachine? { source.result(of: vm.setting(path[...], to: value)) }
        guard let number = result("7"), !number.lists(path) else { return true }
        let word = result("unknown")
        let effects = [number, word, result(nil)].map { $0?.effect }
        return [number, word].allSatisfy { machine in machine?.lists(path) != false || effects.contains { $0 != machine?.effect } }
    }

    @Test("The encoding, the line ends and the letter case of keys do not change the VM", arguments: Source.allCases)
    func spelling(source: Source) throws {
        let expected = try #require(source.result(of: source.vm))
        let text = source.text(of: source.vm)
        let variants = [
            Data(source.text(of: source.vm.uppercased).utf8), Data(("\u{feff}" + text.replacing("\n", with: "\r\n")).utf8),
            Data([0xff, 0xfe]) + (try #require(text.data(using: .utf16LittleEndian))),
        ]
        for variant in variants {
            let result = try #require(source.result(of: variant))
            #expect(result.effect == expected.effect)
            #expect(result.leftOut.map { $0.lowercased() } == expected.leftOut.map { $0.lowercased() })
        }
    }

    @Test("The preview groups what the guest cannot observe, and names each dropped setting")
    func grouping() throws {
        let disk =
            "<disk><driver cache='none'/><source file='/a'/><target dev='vda'/><serial>S1</serial><alias name='x'/><newThing/></disk>"
        let text = LibvirtTests.domain("<iothreads>2</iothreads>", devices: disk + "<graphics type='vnc' passwd='secret'/>")
        let machine = try imported("/a.xml", MemoryFiles("/a.xml", text)).get()
        func keys(_ outcome: ImportOutcome) -> [String] { machine.findings.filter { $0.outcome == outcome }.flatMap(\.settings) }
        #expect(keys(.dropped) == ["devices/disk[vda]/serial", "devices/disk[vda]/newThing", "devices/graphics/@passwd"])
        #expect(keys(.ignored) == ["iothreads", "devices/disk[vda]/driver/@cache", "devices/disk[vda]/alias"])
        #expect(
            machine.leftOut.contains(#"These settings are not imported: "disk[vda]/serial", "disk[vda]/newThing", "graphics/@passwd"."#))
        #expect(!machine.leftOut.joined().contains("secret"))
    }

    @Test("A file with 5,000 unknown keys has a short preview and a complete list")
    func manyKeys() throws {
        let text = LibvirtTests.domain((0..<5_000).map { "<key\($0)/>" }.joined())
        let findings = try imported("/a.xml", MemoryFiles("/a.xml", text)).get().findings.filter { $0.outcome == .dropped }
        #expect(findings.map(\.settings.count) == [5_000] && findings[0].message.hasSuffix(" and 4800 more."))
    }
}

extension ImportedMachine {
    /// Whether a finding has the key, or a key above it.
    fileprivate func lists(_ path: [String], exactly: Bool = false) -> Bool {
        findings.flatMap(\.settings).contains { key in
            let parts = key.split(separator: "/").map { String($0.prefix { $0 != "[" }) }
            return exactly ? parts == path : path.starts(with: parts)
        }
    }

    /// The result without the findings that list keys.
    fileprivate var effect: ImportedMachine {
        var copy = self
        copy.findings.removeAll { !$0.settings.isEmpty }
        return copy
    }
}
