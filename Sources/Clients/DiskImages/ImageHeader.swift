import Foundation

/// What in an image's own words would make a program open other files: that is refused, and no program gets to read it.
///
/// The offsets are those of docs/interop/qcow2.txt and qed_spec.txt in QEMU, VMware's Virtual Disk Format 5.0 and Microsoft's Virtual Hard
/// Disk Image Format Specification.
enum ImageHeader {
    /// - Throws: What the image needs besides itself, and what to do about it.
    static func check(_ file: FileBytes, _ kind: ImageKind, _ remedy: ImageRemedy) async throws(ImageProblem) {
        let head = try await file.read(at: 0, count: 4_096)
        let complaint: String? =
            switch kind {
            case .qcow2: qcow2(head, remedy)
            case .qed: head.little(UInt64.self, at: 16) & 1 != 0 ? "\(differencing). \(remedy.merge("qed"))" : nil
            case .vmdk: try await vmdk(head, file, remedy)
            case .vhd: try await vhd(head, file)
            case .vdi: vdi(head, file.fileByteCount)
            case .raw: try await partitions(head, file)
            case .vhdx, .gzip, .xz, .zstd, .bzip2, .zip: nil
            }
        if let complaint { throw ImageProblem(file.path, complaint) }
    }

    /// Whether the file of a whole image may be longer without being another image: nothing in it is found by its end.
    static func hasOpenEnd(_ file: FileBytes, _ kind: ImageKind) async throws(ImageProblem) -> Bool {
        switch kind {
        case .qcow2, .vdi: return true
        case .vmdk:
            // Compressed data is read in larger pieces than it has, and its directory may stand at the end.
            let isCompressed = try await file.read(at: 8, count: 4).little(UInt32.self, at: 0) & 1 << 16 != 0
            return !isCompressed
        case .raw, .qed, .vhd, .vhdx, .gzip, .xz, .zstd, .bzip2, .zip: return false
        }
    }

    /// A raw image does not say how large it is, but its partition table says how large the disk is at least (UEFI 2.9 sections 5.2 and 5.3.2).
    /// Systems take a table for damaged that reaches further than its disk. Those of hybrid ISOs may, and nobody needs them there.
    private static func partitions(_ head: [UInt8], _ file: FileBytes) async throws(ImageProblem) -> String? {
        guard head.count >= 568 else { return nil }
        let isGPT = head[512..<520].elementsEqual("EFI PART".utf8)
        guard let last = isGPT ? head.little(UInt64.self, at: 560) : lastOfMBR(head) else { return nil }
        guard last >= file.fileByteCount / 512, last < 1 << 50 else { return nil }
        guard try await !file.read(at: 32_768, count: 512)[1..<6].elementsEqual("CD001".utf8) else { return nil }
        return
            "is truncated: its partition table requires at least \((last + 1) * 512) bytes, but the image has \(file.fileByteCount). Copy "
            + "it again."
    }

    /// The last sector that a master boot record gives to a partition. nil where there is none: a file system without partitions begins with code, too.
    private static func lastOfMBR(_ head: [UInt8]) -> UInt64? {
        let entries = (0..<4).map { Array(head[446 + $0 * 16..<462 + $0 * 16]) }
        let used = entries.filter { $0[4] != 0 }
        let isTable = entries.allSatisfy { [0, 0x80].contains($0[0]) } && used.allSatisfy { $0.little(UInt32.self, at: 8) > 0 }
        guard head[510] == 0x55, head[511] == 0xAA, isTable else { return nil }
        return used.map { UInt64($0.little(UInt32.self, at: 8)) + UInt64($0.little(UInt32.self, at: 12)) - 1 }.max()
    }

    /// QEMU does not look whether all blocks are there (VirtualBox, `VDICore.h`).
    private static func vdi(_ head: [UInt8], _ byteCount: UInt64) -> String? {
        // Types 3 and 4 are undo and differencing images.
        if [3, 4].contains(head.little(UInt32.self, at: 76)) { return "\(differencing). \(ImageRemedy.mergeInVirtualBox)" }
        let (start, block, count) = (
            head.little(UInt32.self, at: 344), head.little(UInt32.self, at: 376), head.little(UInt32.self, at: 388)
        )
        let needed = UInt64(start) + UInt64(block) * UInt64(count)
        guard needed > byteCount else { return nil }
        return "is truncated: it should have \(needed) bytes, but has \(byteCount). Copy it again."
    }

    private static let differencing = "is a differencing image that depends on a backing image"

    private static func qcow2(_ head: [UInt8], _ remedy: ImageRemedy) -> String? {
        if head.big(UInt32.self, at: 32) != 0, head.big(UInt32.self, at: 4) >= 2 { return "is encrypted. \(remedy.decrypt)" }
        let (place, count) = (head.big(UInt64.self, at: 8), Int(head.big(UInt32.self, at: 16)))
        if place > 0 {
            let isHere = place <= 3_072 && count <= 1_023
            let name = isHere ? ", " + String(decoding: head[Int(place)..<Int(place) + count], as: UTF8.self) : ""
            return "\(differencing)\(name). \(remedy.merge("qcow2"))"
        }
        let hasFeatures = head.big(UInt32.self, at: 4) >= 3
        guard hasFeatures, head.big(UInt64.self, at: 72) & 4 != 0 else { return nil }
        return "stores its data in an external file. \(remedy.mergeDataFile)"
    }

    private static func vmdk(_ head: [UInt8], _ file: FileBytes, _ remedy: ImageRemedy) async throws(ImageProblem) -> String? {
        let part = "is one part of a disk whose descriptor is in another file. Specify the small .vmdk file that names this part."
        if head.starts(with: "#".utf8) {
            let descriptor = VMDKDescriptor(try await file.read(at: 0, count: VMDKDescriptor.maximumByteCount))
            if let dependency = descriptor.dependency(remedy) { return dependency }
            guard let name = descriptor.onlyDataFile, remedy.isPlainFile else {
                return "is only a descriptor of a disk that is stored in other files. \(descriptor.merge(remedy))"
            }
            return "is only a disk descriptor. Specify the data file: "
                + URL(filePath: file.path).deletingLastPathComponent().appending(path: name).path
        }
        guard head.starts(with: "KDMV".utf8) else { return part }
        let (place, count) = (head.little(UInt64.self, at: 28), head.little(UInt64.self, at: 36))
        guard head.little(UInt64.self, at: 12) > 0, place > 0, place < 1 << 32, count <= 2_048 else { return part }
        let descriptor = VMDKDescriptor(try await file.read(at: place * 512, count: Int(count) * 512))
        return descriptor.text.contains("createType") ? descriptor.dependency(remedy) : part
    }

    /// A dynamic or differencing VHD starts with a copy of its footer, and QEMU reads that copy.
    private static func vhd(_ head: [UInt8], _ file: FileBytes) async throws(ImageProblem) -> String? {
        let tail = try await file.read(at: file.fileByteCount - min(512, file.fileByteCount), count: 512)
        let hasParent = [head, tail].contains { $0.starts(with: "conectix".utf8) && $0.big(UInt32.self, at: 60) == 4 }
        return hasParent
            ? "\(differencing). Do not convert it with qemu-img, which omits the parent's data. \(ImageRemedy.mergeInHyperV)" : nil
    }
}

extension [UInt8] {
    func big<Number: FixedWidthInteger & UnsignedInteger>(_ type: Number.Type, at offset: Int) -> Number {
        self[offset..<offset + MemoryLayout<Number>.size].reduce(0) { $0 << 8 | Number($1) }
    }
    func little<Number: FixedWidthInteger & UnsignedInteger>(_ type: Number.Type, at offset: Int) -> Number {
        big(type, at: offset).byteSwapped
    }
}
