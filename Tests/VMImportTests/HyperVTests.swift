import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Machines of Hyper-V")
struct HyperVTests {
    static let systemPartition: [UInt8] = [0x28, 0x73, 0x2a, 0xc1, 0x1f, 0xf8, 0xd2, 0x11, 0xba, 0x4b, 0x00, 0xa0, 0xc9, 0x3e, 0xc9, 0x3b]

    /// A VHDX as far as its partition table (MS-VHDX sections 2.2 and 2.5; UEFI 2.9 section 5.3).
    ///
    /// - Parameters:
    ///   - partition: The type of the only one; nil for a disk with a table of the old kind.
    ///   - isActive: Whether a BIOS starts from it.
    static func vhdx(partition: [UInt8]?, sector: Int = 512, isActive: Bool = false) -> Data {
        var bytes = Data(count: 4 << 20)
        func put(_ content: some Collection<UInt8>, at place: Int) {
            bytes.replaceSubrange(place..<place + content.count, with: content)
        }
        put(Array("vhdxfile".utf8), at: 0)
        put(Array("regi".utf8) + [0, 0, 0, 0, 1], at: 192 << 10)
        put([0x66, 0x77, 0xc2, 0x2d, 0x23, 0xf6, 0x00, 0x42, 0x9d, 0x64, 0x11, 0x5e, 0x9b, 0xfd, 0x4a, 0x08], at: 192 << 10 + 16)
        put([0, 0, 0x20], at: (192 << 10) + 32)  // the table of blocks is at 2 MiB
        put([6, 0, 0x30], at: 2 << 20)  // the first block is there, at 3 MiB
        let disk = 3 << 20
        put([0x55, 0xaa], at: disk + 510)
        if isActive { put([0x80], at: disk + 446) }
        guard let partition else { return bytes }
        put(Array("EFI PART".utf8), at: disk + sector)
        put([2], at: disk + sector + 72)
        put([128, 0, 0, 0, 128], at: disk + sector + 80)
        put(partition, at: disk + 2 * sector)
        return bytes
    }

    @Test("The partition table tells the generation, and the operator may know better")
    func generation() throws {
        let other = [UInt8](repeating: 7, count: 16)
        let cases: [(Data, Firmware)] = [
            (Self.vhdx(partition: Self.systemPartition), .uefi), (Self.vhdx(partition: Self.systemPartition, sector: 4_096), .uefi),
            (Self.vhdx(partition: other), .bios), (Self.vhdx(partition: nil), .bios), (Data("vhdxfile".utf8), .bios),
            (Data(count: 4_096) + Data("conectix".utf8) + Data(count: 504), .bios),
        ]
        for (disk, firmware) in cases {
            let files = MemoryFiles("/srv/Web 1.vhdx", disk)
            let machine = try imported("/srv/Web 1.vhdx", files) { $0.memoryMiB = 2_048 }.get()
            #expect(machine.definition.name.rawValue == "web-1")
            #expect(machine.definition.firmware == firmware)
            #expect(machine.images == ["disk1": "/srv/Web 1.vhdx"])
            #expect(machine.leftOut.contains { $0.contains("--firmware") })
            #expect(
                try imported("/srv/Web 1.vhdx", files) { ($0.memoryMiB, $0.firmware) = (2_048, .uefi) }.get().definition.firmware == .uefi)
        }
    }

    @Test("The folder of an export: the disk with the system comes first, and a bridge gives an adapter")
    func folder() throws {
        let files = MemoryFiles([
            "/srv/web/Virtual Machines/1A.vmcx": Data([0x14, 0x20, 0x28, 0x01]),
            "/srv/web/Virtual Hard Disks/a.vhdx": Self.vhdx(partition: nil),
            "/srv/web/Virtual Hard Disks/system.vhdx": Self.vhdx(partition: Self.systemPartition),
        ])
        let machine = try imported("/srv/web", files) { ($0.memoryMiB, $0.vcpus, $0.otherBridge) = (2_048, 2, "br0") }.get()
        #expect(machine.images == ["disk1": "/srv/web/Virtual Hard Disks/system.vhdx", "disk2": "/srv/web/Virtual Hard Disks/a.vhdx"])
        #expect((machine.definition.firmware, machine.definition.vcpus) == (.uefi, 2))
        #expect(machine.definition.interfaces.map(\.bridge) == ["br0"])
        #expect(refusal("/srv/web", files)?.contains("Get-VM") == true)
        var damaged = files
        damaged.contents["/srv/web/Virtual Hard Disks/data.vhd"] = Data(count: 8_192)
        #expect(refusal("/srv/web", damaged)?.contains("truncated: data.vhd") == true)
    }

    @Test("Of two disks that BIOS knows, the active one is booted from") func active() throws {
        var files = MemoryFiles([
            "/srv/web/a.vhdx": Self.vhdx(partition: nil), "/srv/web/b.vhdx": Self.vhdx(partition: nil, isActive: true),
        ])
        let machine = try imported("/srv/web", files) { $0.memoryMiB = 2_048 }.get()
        #expect((machine.images["disk1"], machine.definition.firmware) == ("/srv/web/b.vhdx", .bios))
        #expect(!machine.leftOut.contains { $0.contains("is a guess") })
        files.contents["/srv/web/b.vhdx"] = Self.vhdx(partition: nil)
        let guess = try imported("/srv/web", files) { $0.memoryMiB = 2_048 }.get()
        #expect(guess.images["disk1"] == "/srv/web/a.vhdx" && guess.leftOut.contains { $0.contains("is a guess") })
    }

    /// As Windows PowerShell 5.1 writes it, in part.
    private static func printed(_ drives: String = #"{ "Path": "D:\\VMs\\data.vhdx" }, { "Path": "D:\\VMs\\system.vhdx" }"#) -> String {
        """
        { "VMName": "Web 1", "Generation": 2, "MemoryStartup": 4294967296, "ProcessorCount": 2, "DynamicMemoryEnabled": true, "Notes": "front",
          "HardDrives": [ \(drives) ],
          "NetworkAdapters": [ { "SwitchName": "LAN", "MacAddress": "00155D0A0B0C", "VlanSetting": { "AccessVlanId": 20 } } ],
          "DVDDrives": [ { "Path": null } ], "FibreChannelHostBusAdapters": [] }
        """
    }

    @Test("What PowerShell prints of a machine has what its disks do not", arguments: [false, true])
    func powerShell(isWindowsText: Bool) throws {
        var files = MemoryFiles("/srv/web.json", Self.printed(), beside: ["data.vhdx", "system.vhdx"])
        if isWindowsText {
            files.contents["/srv/web.json"] = Data([0xff, 0xfe]) + (Self.printed().data(using: .utf16LittleEndian) ?? Data())
        }
        let machine = try imported("/srv/web.json", files).get()
        let definition = machine.definition
        #expect((definition.name.rawValue, definition.memoryMiB, definition.vcpus, definition.firmware) == ("web-1", 4_096, 2, .uefi))
        #expect(machine.images == ["disk1": "/srv/data.vhdx", "disk2": "/srv/system.vhdx"])
        #expect(definition.interfaces.map(\.mac.description) == ["00:15:5d:0a:0b:0c"] && definition.interfaces.map(\.bridge) == ["LAN"])
        for word in ["Dynamic Memory", "front", "VLAN \"20\""] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
    }

    @Test("A disk that is missing from the directory is named")
    func missingDisk() throws {
        let files = MemoryFiles(["/srv/web/web.json": Data(Self.printed().utf8), "/srv/web/system.vhdx": Self.vhdx(partition: nil)])
        let machine = try imported("/srv/web", files).get()
        #expect(machine.images == ["disk2": "/srv/web/system.vhdx"])
        #expect("\(machine)".contains("data.vhdx"))
    }

    @Test("A saved or hibernated VM gets a warning", arguments: [("6", true), ("\"Saved\"", true), ("32779", true), ("3", false)])
    func saved(state: String, isSaved: Bool) throws {
        let text = Self.printed().replacing("\"Generation\"", with: "\"State\": \(state), \"Generation\"")
        let machine = try imported("/srv/web.json", MemoryFiles("/srv/web.json", text, beside: ["data.vhdx", "system.vhdx"])).get()
        #expect(machine.leftOut.contains { $0.contains("suspended") } == isSaved)
    }

    @Test("Of several machines, and of disks of a checkpoint, it is said what to do")
    func unusable() {
        let two = MemoryFiles("/srv/all.json", "[\(Self.printed()), \(Self.printed())]")
        #expect(refusal("/srv/all.json", two)?.contains("describes 2 VMs") == true)
        let checkpoint = MemoryFiles("/srv/web.json", Self.printed(#"{ "Path": "D:\\VMs\\a.avhdx" }"#), beside: ["a.avhdx"])
        #expect(refusal("/srv/web.json", checkpoint)?.contains("Remove-VMSnapshot") == true)
    }
}
