import Foundation

/// The text that lists the extents and the parent of a VMDK (Virtual Disk Format 5.0, "The Descriptor File").
struct VMDKDescriptor {
    static let maximumByteCount = 64 << 10
    let text: String

    init(_ bytes: [UInt8]) { text = String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }

    /// The lines that describe the extents.
    var extents: [Substring] {
        text.split(whereSeparator: \.isNewline).filter { $0.wholeMatch(of: /(?:RW|RDONLY|NOACCESS) [0-9]+ .*/) != nil }
    }

    /// Why the extents alone are not the disk, with the remedy; nil if they are.
    func dependency(_ remedy: ImageRemedy) -> String? {
        if text.contains("encryption.keySafe") { return "is encrypted. Decrypt the VM in VMware, and copy the disk again." }
        let delta = "is a differencing image that depends on a backing image. "
        if text.contains("parentFileNameHint") { return delta + merge(remedy) }
        // An export contains the whole disk, whatever its source was.
        guard !text.contains("streamOptimized") else { return nil }
        // Without the hint, QEMU reads the blocks of the parent as zeros.
        if text.firstMatch(of: /(?m)^ddb\.uuid\.parent *= *"[0-]*[1-9a-fA-F]/) != nil { return delta + ImageRemedy.mergeInVirtualBox }
        guard let parent = text.firstMatch(of: /(?mi)^ *parentCID *= *([0-9a-f]+)/).flatMap({ UInt32($0.1, radix: 16) }) else { return nil }
        return parent == .max || parent == 0 ? nil : delta + ImageRemedy.cloneInVMware
    }

    /// How to get one image with all extents. QEMU silently skips read-only extents and those of other types.
    func merge(_ remedy: ImageRemedy) -> String {
        let isComplete = extents.allSatisfy {
            $0.wholeMatch(of: /RW [0-9]+ (?:FLAT|SPARSE|VMFS|VMFSSPARSE|SESPARSE) "[^"]+"(?: [0-9]+)? */) != nil
        }
        return isComplete ? remedy.merge("vmdk") : ImageRemedy.cloneInVMware
    }

    /// The name of the file that is the whole disk; nil if the disk has several extents, or does not start at the file's first byte.
    var onlyDataFile: String? {
        guard extents.count == 1 else { return nil }
        return extents[0].wholeMatch(of: /(?:RW|RDONLY) [0-9]+ (?:FLAT|VMFS) "([^"\/]+)"(?: 0)? */).map { String($0.1) }
    }
}
