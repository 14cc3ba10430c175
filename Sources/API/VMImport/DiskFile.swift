import ClusterModel
import Foundation

/// A disk image that stands for a machine by itself.
enum DiskFile {
    case vhdx, vhd
    /// One of another hypervisor.
    case other

    /// - Returns: nil for what is no image, and for a raw disk, which nothing tells from other files.
    static func kind(of path: String, in files: some SourceFiles) throws(ImportProblem) -> DiskFile? {
        let byteCount = files.byteCount(of: path) ?? 0
        if let kind = DiskFile(try files.read(path, at: 0, count: 512)) { return kind }
        // A VHD of fixed size is a raw disk with a footer.
        let tail = try files.read(path, at: byteCount - min(512, byteCount), count: 512)
        return tail.starts(with: "conectix".utf8) ? .vhd : nil
    }

    private init?(_ head: Data) {
        let signatures: [(image: DiskFile, offset: Int, bytes: [UInt8])] = [
            (.vhdx, 0, Array("vhdxfile".utf8)), (.vhd, 0, Array("conectix".utf8)), (.other, 0, [0x51, 0x46, 0x49, 0xfb]),
            (.other, 0, Array("KDMV".utf8)), (.other, 0, Array("# Disk DescriptorFile".utf8)), (.other, 64, [0x7f, 0x10, 0xda, 0xbe]),
        ]
        guard let found = signatures.first(where: { head.dropFirst($0.offset).starts(with: $0.bytes) }) else { return nil }
        self = found.image
    }

    /// Why an image is no disk by itself, and what to do: the end of a sentence that its path begins. nil for one that is.
    static func need(of path: String, in files: any SourceFiles) throws(ImportProblem) -> String? {
        let head = try files.read(path, at: 0, count: 512)
        if let text = try vmdkDescription(of: path, in: files) { return try need(of: text, path, in: files) }
        guard head.starts(with: [0x51, 0x46, 0x49, 0xfb]) else { return nil }
        if head.number(at: 32, bytes: 4) != 0 { return "is encrypted. " + DiskCommands.decryption(of: path, isQCOW2: true, in: files) }
        guard head.number(at: 8, bytes: 8) != 0 else { return nil }
        let merge = DiskCommands.merge(path, format: "qcow2", in: files)
        return "is an overlay that depends on a backing image. Merge both into one image with `\(merge)`"
    }

    /// The text in a VMDK, or that is one and names the files with the data. nil for other images.
    private static func vmdkDescription(of path: String, in files: any SourceFiles) throws(ImportProblem) -> String? {
        let head = try files.read(path, at: 0, count: 512)
        let isAlone = head.starts(with: "# Disk DescriptorFile".utf8)
        let (place, count) = isAlone ? (0, 128) : (head.number(at: 28, bytes: 8), head.number(at: 36, bytes: 8))
        guard isAlone || head.starts(with: "KDMV".utf8) && place > 0 && place < 1 << 32 else { return nil }
        let bytes = try files.read(path, at: place * 512, count: Int(min(count, 128)) * 512)
        return String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
    }

    /// Of a VMDK.
    private static func need(of description: String, _ path: String, in files: any SourceFiles) throws(ImportProblem) -> String? {
        if let parent = description.firstMatch(of: /(?mi)^ *parentCID *= *([0-9a-f]+)/)?.1.lowercased(), parent != "ffffffff" {
            let delta = "is a snapshot delta that depends on another image."
            // QEMU reads the parent's blocks as zeros if the delta does not name it, and skips extents that are not writable.
            guard description.contains("parentFileNameHint"), description.firstMatch(of: /(?m)^(?:RDONLY|NOACCESS|RW \d+ ZERO)\b/) == nil
            else { return "\(delta) Export the VM from VMware as an OVA, or clone the disk on the ESXi host with vmkfstools -i" }
            let merge = DiskCommands.merge(path, format: "vmdk", in: files)
            return "\(delta) Copy all files of the VM here, and merge them into one image with `\(merge)`"
        }
        if description.contains("VMFSRDM") || description.contains("VMFSRAW") {
            return "is a raw device mapping (RDM) of a LUN that the VM used directly. Copy that LUN to a file"
        }
        // One with data in it names itself, as it was called once.
        guard try files.read(path, at: 0, count: 1) == Data("#".utf8) else { return nil }
        let absent = extents(of: description).compactMap(\.file).filter { files.byteCount(of: folderName(path) + "/" + $0) == nil }
        return absent.isEmpty
            ? nil
            : """
            needs its data in \(Remarks.list(absent)) in the same directory. Copy the missing files there, or convert the disk \
            to a single image
            """
    }

    /// Virtual Disk Format 5.0, "The Extent Description": `RW 4192256 SPARSE "web-s001.vmdk"`.
    private static func extents(of description: String) -> [(byteCount: UInt64, file: String?)] {
        description.matches(of: /(?mi)^ *(?:RW|RDONLY|NOACCESS) +([0-9]{1,12}) +[A-Z]+(?: +"([^"\/]+)")?/).map { match in
            ((UInt64(match.1) ?? 0) * 512, match.2.map { String($0) })
        }
    }

    /// How large the disk is that an image holds.
    ///
    /// The places are those of docs/interop/qcow2.txt and qed_spec.txt in QEMU, VMware's Virtual Disk Format 5.0, VirtualBox's `VDICore.h`, Microsoft's
    /// Virtual Hard Disk Image Format Specification, and MS-VHDX section 2.6.2.
    ///
    /// - Returns: nil where the first bytes do not tell it: of packed images, and of some formats. The node that reads the image knows it.
    static func diskByteCount(of path: String, in files: any SourceFiles) throws(ImportProblem) -> UInt64? {
        guard let byteCount = files.byteCount(of: path), byteCount > 0 else { return nil }
        let head = try files.read(path, at: 0, count: 512)
        let told: UInt64? =
            if head.starts(with: [0x51, 0x46, 0x49, 0xfb]) {
                head.number(at: 24, bytes: 8).byteSwapped
            } else if head.starts(with: "KDMV".utf8) {
                head.number(at: 12, bytes: 8).multipliedReportingOverflow(by: 512).partialValue
            } else if head.starts(with: "# Disk DescriptorFile".utf8), let text = try vmdkDescription(of: path, in: files) {
                extents(of: text).reduce(0) { $0 + $1.byteCount }
            } else if head.dropFirst(64).starts(with: [0x7f, 0x10, 0xda, 0xbe]) {
                head.number(at: 368, bytes: 8)
            } else if head.starts(with: "QED\0".utf8) {
                head.number(at: 48, bytes: 8)
            } else if head.starts(with: "vhdxfile".utf8) {
                try vhdxByteCount(of: path, in: files)
            } else if let tail = try? files.read(path, at: byteCount - min(512, byteCount), count: 512), tail.starts(with: "conectix".utf8)
            {
                tail.number(at: 48, bytes: 8).byteSwapped
            } else { nil }
        if let told { return told > 0 ? told : nil }
        let others: [[UInt8]] = [
            [0x1f, 0x8b, 0x08], [0xfd, 0x37, 0x7a, 0x58, 0x5a], [0x28, 0xb5, 0x2f, 0xfd], Array("BZh".utf8),
            [0x50, 0x4b, 0x03, 0x04], Array("COWD".utf8),
        ]
        guard !others.contains(where: { head.starts(with: $0) }), !head.dropFirst(257).starts(with: "ustar".utf8) else { return nil }
        return try kind(of: path, in: files) == nil ? byteCount : nil
    }

    /// From its metadata. nil where that is not seen.
    private static func vhdxByteCount(of path: String, in files: any SourceFiles) throws(ImportProblem) -> UInt64? {
        let metadata: [UInt8] = [0x06, 0xa2, 0x7c, 0x8b, 0x90, 0x47, 0x9a, 0x4b, 0xb8, 0xfe, 0x57, 0x5f, 0x05, 0x0f, 0x88, 0x6e]
        let size: [UInt8] = [0x24, 0x42, 0xa5, 0x2f, 0x1b, 0xcd, 0x76, 0x48, 0xb2, 0x11, 0x5d, 0xbe, 0xd8, 0x3b, 0xf4, 0xb8]
        guard let place = try vhdxRegion(metadata, of: path, in: files) else { return nil }
        let table = try files.read(path, at: place, count: 64 << 10)
        guard table.starts(with: "metadata".utf8), let entry = entry(size, in: table, from: 32) else { return nil }
        let count = try files.read(path, at: place &+ table.number(at: entry + 16, bytes: 4), count: 8).number(at: 0, bytes: 8)
        return count > 0 ? count : nil
    }

    private static func vhdxRegion(_ name: [UInt8], of path: String, in files: any SourceFiles) throws(ImportProblem) -> UInt64? {
        let regions = try files.read(path, at: 192 << 10, count: 64 << 10)
        guard regions.starts(with: "regi".utf8), let entry = entry(name, in: regions, from: 16) else { return nil }
        return regions.number(at: entry + 16, bytes: 8)
    }

    /// Both tables of a VHDX have entries of 32 bytes, at most 2,047, that begin with a name.
    private static func entry(_ name: [UInt8], in table: Data, from start: Int) -> Int? {
        stride(from: start, to: table.count, by: 32).first { table.dropFirst($0).starts(with: name) }
    }

    /// The firmware that the disk in a VHDX can start with: UEFI if it has an EFI system partition, as those of Hyper-V's second generation
    /// have; BIOS if a partition is marked as active.
    ///
    /// The places are those of MS-VHDX sections 2.2.3 (regions) and 2.5 (block allocation table), and UEFI 2.9 chapter 5.
    ///
    /// - Returns: nil when neither is found, as on a disk for data.
    static func firmware(startingFrom path: String, in files: some SourceFiles) throws(ImportProblem) -> Firmware? {
        let allocation: [UInt8] = [0x66, 0x77, 0xc2, 0x2d, 0x23, 0xf6, 0x00, 0x42, 0x9d, 0x64, 0x11, 0x5e, 0x9b, 0xfd, 0x4a, 0x08]
        guard let table = try vhdxRegion(allocation, of: path, in: files) else { return nil }
        let first = try files.read(path, at: table, count: 8).number(at: 0, bytes: 8)
        // Blocks that are there, whole or in part, have state 6 or 7; above are 44 bits of the place, in MiB.
        guard first & 7 >= 6 else { return nil }
        let disk = try files.read(path, at: first & ~0xf_ffff, count: 64 << 10)
        guard disk.count == 64 << 10, disk[510] == 0x55, disk[511] == 0xaa else { return nil }
        guard let sector = [512, 4_096].first(where: { disk.dropFirst($0).starts(with: "EFI PART".utf8) }) else {
            return (0..<4).contains { disk[446 + 16 * $0] == 0x80 } ? .bios : nil
        }
        let (entries, size) = (disk.number(at: sector + 72, bytes: 8), disk.number(at: sector + 84, bytes: 4))
        guard entries < 16, (128...4_096).contains(size) else { return nil }
        let system: [UInt8] = [0x28, 0x73, 0x2a, 0xc1, 0x1f, 0xf8, 0xd2, 0x11, 0xba, 0x4b, 0x00, 0xa0, 0xc9, 0x3e, 0xc9, 0x3b]
        let hasSystem = stride(from: Int(entries) * sector, to: disk.count - 16, by: Int(size)).prefix(128).contains {
            disk.dropFirst($0).starts(with: system)
        }
        return hasSystem ? .uefi : nil
    }
}

extension Data {
    /// Little-endian; 0 behind the end.
    fileprivate func number(at offset: Int, bytes: Int) -> UInt64 {
        dropFirst(offset).prefix(bytes).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
}
