import Foundation

/// What in an image's own words would make a program open other files: that is refused, and no program gets to read it.
///
/// The offsets are those of docs/interop/qcow2.txt and qed_spec.txt in QEMU, VMware's Virtual Disk Format 5.0 and Microsoft's Virtual Hard
/// Disk Image Format Specification.
enum ImageHeader {
    /// - Throws: What the image needs besides itself, and what to do about it.
    static func check(_ file: FileBytes, _ kind: ImageKind) async throws(ImageProblem) {
        let head = try await file.read(at: 0, count: 4_096)
        let complaint: String? =
            switch kind {
            case .qcow2: qcow2(head, file.path)
            case .qed: head.little(UInt64.self, at: 16) & 1 != 0 ? other(file.path, "") : nil
            case .vmdk: try await vmdk(head, file)
            case .vhd: try await vhd(file)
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
        let (start, block, count) = (
            head.little(UInt32.self, at: 344), head.little(UInt32.self, at: 376), head.little(UInt32.self, at: 388)
        )
        let needed = UInt64(start) + UInt64(block) * UInt64(count)
        guard needed > byteCount else { return nil }
        return "is truncated: it should have \(needed) bytes, but has \(byteCount). Copy it again."
    }

    private static func qcow2(_ head: [UInt8], _ path: String) -> String? {
        let (place, count) = (head.big(UInt64.self, at: 8), Int(head.big(UInt32.self, at: 16)))
        if place > 0 {
            let isHere = place <= 3_072 && count <= 1_023
            return other(path, isHere ? ", " + String(decoding: head[Int(place)..<Int(place) + count], as: UTF8.self) : "")
        }
        let hasFeatures = head.big(UInt32.self, at: 4) >= 3
        guard hasFeatures, head.big(UInt64.self, at: 72) & 4 != 0 else { return nil }
        return "stores its data in an external file. Merge both files: qemu-img convert -O qcow2 \(path) whole.qcow2"
    }

    private static func other(_ path: String, _ name: String) -> String {
        "is a differencing image that depends on a backing image\(name). Merge both images: qemu-img convert -O qcow2 \(path) whole.qcow2"
    }

    private static func vmdk(_ head: [UInt8], _ file: FileBytes) async throws(ImageProblem) -> String? {
        let part =
            "is one part of a disk whose descriptor is in another file. Merge all parts: qemu-img convert -O qcow2 DISK.vmdk whole.qcow2"
        if head.starts(with: "#".utf8) { return description(head, of: file.path) }
        guard head.starts(with: "KDMV".utf8) else { return part }
        let (place, count) = (head.little(UInt64.self, at: 28), head.little(UInt64.self, at: 36))
        guard head.little(UInt64.self, at: 12) > 0, place > 0, place < 1 << 32, count <= 2_048 else { return part }
        let words = String(decoding: try await file.read(at: place * 512, count: Int(count) * 512), as: UTF8.self)
        guard words.contains("createType") else { return part }
        return words.contains("parentFileNameHint") ? other(file.path, "") : nil
    }

    /// A text that names the files with the data.
    private static func description(_ head: [UInt8], of path: String) -> String {
        let words = String(decoding: head.prefix { $0 != 0 }, as: UTF8.self)
        let flat = words.matches(of: /(?m)^RW [0-9]+ (?:FLAT|VMFS) "([^"\/]+)"/).map { String($0.1) }
        guard flat.count == 1, let name = flat.first else {
            return "is only a descriptor of a disk that is stored in other files. Merge them: qemu-img convert -O qcow2 \(path) whole.qcow2"
        }
        return "is only a disk descriptor. Specify the data file: "
            + URL(filePath: path).deletingLastPathComponent().appending(path: name).path
    }

    private static func vhd(_ file: FileBytes) async throws(ImageProblem) -> String? {
        let footer = try await file.read(at: file.fileByteCount - min(512, file.fileByteCount), count: 512)
        return footer.big(UInt32.self, at: 60) == 4 ? other(file.path, "") : nil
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
