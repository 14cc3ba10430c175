import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Images of machines that come")
struct ImageTests {
    /// The first bytes of a qcow2 image whose disk has so many (docs/interop/qcow2.txt).
    private static func qcow2(_ byteCount: UInt64) -> Data {
        var bytes = Data([0x51, 0x46, 0x49, 0xfb, 0, 0, 0, 3]) + Data(count: 504)
        bytes.replaceSubrange(24..<32, with: (0..<8).reversed().map { UInt8(truncatingIfNeeded: byteCount >> ($0 * 8)) })
        return bytes
    }
    /// The metadata of a VHDX (MS-VHDX section 2.6).
    private static func vhdx(_ byteCount: UInt64) -> Data {
        var bytes = Data(count: 2 << 20)
        func put(_ content: [UInt8], at place: Int) { bytes.replaceSubrange(place..<place + content.count, with: content) }
        put(Array("vhdxfile".utf8), at: 0)
        put(Array("regi".utf8) + [0, 0, 0, 0, 1], at: 192 << 10)
        put(
            [0x06, 0xa2, 0x7c, 0x8b, 0x90, 0x47, 0x9a, 0x4b, 0xb8, 0xfe, 0x57, 0x5f, 0x05, 0x0f, 0x88, 0x6e, 0, 0, 0x10], at: 192 << 10 + 16
        )
        put(Array("metadata".utf8), at: 1 << 20)
        put([0x24, 0x42, 0xa5, 0x2f, 0x1b, 0xcd, 0x76, 0x48, 0xb2, 0x11, 0x5d, 0xbe, 0xd8, 0x3b, 0xf4, 0xb8, 8, 0, 1], at: 1 << 20 + 32)
        put((0..<8).map { UInt8(truncatingIfNeeded: byteCount >> ($0 * 8)) }, at: 1 << 20 + 0x10008)
        return bytes
    }
    /// The footer of a VHD.
    private static func vhd(_ byteCount: UInt64) -> Data {
        Data("conectix".utf8) + Data(count: 40) + Data((0..<8).reversed().map { UInt8(truncatingIfNeeded: byteCount >> ($0 * 8)) })
            + Data(count: 456)
    }
    private static let configuration =
        "memory: 512\nscsi0: fast:113/vm-113-disk-0.qcow2,size=4M\nscsi1: slow:113/vm-113-disk-0.qcow2,size=100M\n"

    @Test("Two disks whose copies are called alike are not made from one of them") func sameName() throws {
        var files = MemoryFiles("/srv/113.conf", Self.configuration)
        files.contents["/srv/vm-113-disk-0.qcow2"] = Self.qcow2(4 << 20)
        files.contents["/srv/slow.qcow2"] = Self.qcow2(100 << 20)
        let message = try #require(refusal("/srv/113.conf", files))
        for words in ["fast:113/vm-113-disk-0.qcow2", "slow:113/vm-113-disk-0.qcow2", "--disk scsi0=PATH --disk scsi1=PATH"] {
            #expect(message.contains(words), "\(message)")
        }
        let machine = try imported("/srv/113.conf", files) { $0.images["scsi1"] = "/srv/slow.qcow2" }.get()
        #expect(machine.images == ["scsi0": "/srv/vm-113-disk-0.qcow2", "scsi1": "/srv/slow.qcow2"])
        #expect(machine.originals.mapValues(\.byteCount) == ["scsi0": 4 << 20, "scsi1": 100 << 20])
        // One that is named, and found for the other, too.
        guard case .failure = imported("/srv/113.conf", files, { $0.images["scsi1"] = "/srv/vm-113-disk-0.qcow2" }) else {
            Issue.record("was accepted")
            return
        }
        // Both are named, so that is meant.
        let twice = try imported("/srv/113.conf", files) { $0.images = ["scsi0": "/srv/slow.qcow2", "scsi1": "/srv/slow.qcow2"] }.get()
        #expect(twice.leftOut.contains { $0.contains("both use the source image /srv/slow.qcow2") })
    }

    private static let sizeCases: [(Data, String?, UInt64)] = [
        (Data(count: 4 << 20), nil, 4), (Data(count: 4 << 20 - 512), "4193792 bytes", 0), (Data(count: 5 << 20), "5 MiB", 5),
        (qcow2(4 << 20), nil, 4), (qcow2(3 << 20), "3 MiB", 0), (qcow2(1 << 30), "1 GiB", 1_024),
        (Data("KDMV".utf8) + Data([1, 0, 0, 0, 0, 0, 0, 0, 0, 0x10]) + Data(count: 500), "2 MiB", 0),
        (vhdx(4 << 20), nil, 4), (vhdx(3 << 20), "3 MiB", 0), (vhdx(1 << 30), "1 GiB", 1_024),
        (Data(count: 4_096) + vhd(1 << 30), "1 GiB", 1_024), (vhd(4 << 20) + Data(count: 4_096) + vhd(4 << 20), nil, 4),
        // Only the node that unpacks it knows.
        (Data([0x1f, 0x8b, 0x08]), nil, 4),
    ]

    // The argument is an index, because Swift Testing would need seconds to encode an image.
    @Test("An image that holds less than its disk had is refused, and one that holds more is told", arguments: sizeCases.indices)
    func sizes(index: Int) throws {
        let (image, told, mebibytes) = Self.sizeCases[index]
        var files = MemoryFiles("/srv/1.conf", "memory: 512\nscsi0: local:vm-1-disk-0,size=4M\n")
        files.contents["/srv/vm-1-disk-0"] = image
        let result = imported("/srv/1.conf", files)
        guard mebibytes > 0 else {
            let message = try #require(refusal("/srv/1.conf", files))
            for words in ["/srv/1.conf", "/srv/vm-1-disk-0", "4 MiB", told ?? ""] { #expect(message.contains(words), "\(message)") }
            return
        }
        let machine = try result.get()
        #expect(machine.definition.disks.map(\.byteCount) == [mebibytes << 20])
        #expect(machine.leftOut.contains { $0.contains("According to the source") } == (told != nil))
        if let told { #expect(machine.leftOut.contains { $0.contains("4 MiB") && $0.contains(told) }) }
    }

    @Test(
        "An image of QEMU's that is no disk by itself is not taken", arguments: [(8, "depends on a backing image"), (35, "is encrypted")])
    func needs(place: Int, words: String) throws {
        var files = MemoryFiles("/srv/1.conf", "memory: 512\nscsi0: local:vm-1-disk-0,size=4M\n")
        var image = Self.qcow2(4 << 20)
        image[place] = 1
        files.contents["/srv/vm-1-disk-0"] = image
        let machine = try imported("/srv/1.conf", files).get()
        #expect(machine.images.isEmpty && machine.missingImages["scsi0"]?.contains(words) == true)
    }
}
