/// What a disk image is, by its first bytes, and the last ones of a VHD.
public enum ImageKind: Hashable, Sendable, CaseIterable {
    /// As far as can be told: a disk, a file system, an installation medium.
    case raw
    case qcow2, qed, vmdk, vhdx, vhd, vdi
    case gzip, xz, zstd, bzip2, zip

    /// How much of the file's beginning is enough.
    public static let headByteCount = 512
    /// The footer of a VHD (Virtual Hard Disk Image Format Specification, "Hard Disk Footer Format"). One of fixed size has nothing else.
    public static let tailByteCount = 512

    /// - Parameters:
    ///   - head: The first ``headByteCount`` bytes, or all there are.
    ///   - tail: The last ``tailByteCount`` bytes, or all there are.
    public init(head: some Collection<UInt8>, tail: some Collection<UInt8>) {
        let found = Self.signatures.first { _, offset, bytes in head.dropFirst(offset).starts(with: bytes) }
        self = found?.kind ?? (tail.starts(with: Self.vhdCookie) ? .vhd : .raw)
    }

    private static let vhdCookie = Array("conectix".utf8)
    private static let signatures: [(kind: ImageKind, offset: Int, bytes: [UInt8])] = [
        (.qcow2, 0, [0x51, 0x46, 0x49, 0xfb]),  // "QFI\xfb", docs/interop/qcow2.txt of QEMU
        (.qed, 0, Array("QED\0".utf8)),
        (.vmdk, 0, Array("KDMV".utf8)),  // a sparse extent; its descriptor may stand in a file of its own
        (.vmdk, 0, Array("COWD".utf8)),
        (.vmdk, 0, [0xbe, 0xba, 0xfe, 0xca, 0, 0, 0, 0]),  // the SEsparse extent of an ESXi snapshot
        (.vmdk, 0, Array("# Disk DescriptorFile".utf8)),
        (.vhdx, 0, Array("vhdxfile".utf8)),
        (.vhd, 0, vhdCookie),
        (.vdi, 64, [0x7f, 0x10, 0xda, 0xbe]),
        // With the method, so that the first instructions of a boot sector are not taken for it (RFC 1952 section 2.3.1: 8 is deflate).
        (.gzip, 0, [0x1f, 0x8b, 0x08]),
        (.xz, 0, [0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00]),
        (.zstd, 0, [0x28, 0xb5, 0x2f, 0xfd]),
        (.bzip2, 0, Array("BZh".utf8)),
        (.zip, 0, [0x50, 0x4b, 0x03, 0x04]),
    ]

    /// As `qemu-img -f` calls it; nil for what is no disk, but has one in it.
    var driver: String? {
        switch self {
        case .raw: "raw"
        case .qcow2: "qcow2"
        case .qed: "qed"
        case .vmdk: "vmdk"
        case .vhdx: "vhdx"
        case .vhd: "vpc"
        case .vdi: "vdi"
        case .gzip, .xz, .zstd, .bzip2, .zip: nil
        }
    }

    /// The program that unpacks it from standard input to standard output with `-dc`.
    var unpacker: String? {
        switch self {
        case .gzip: "gzip"
        case .xz: "xz"
        case .zstd: "zstd"
        case .bzip2: "bzip2"
        case .raw, .qcow2, .qed, .vmdk, .vhdx, .vhd, .vdi, .zip: nil
        }
    }
}
