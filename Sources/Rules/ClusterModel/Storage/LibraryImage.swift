/// A disk image that the cluster keeps on a volume: an installation medium, or what new disks begin with.
public struct LibraryImage: Hashable, Sendable, Codable {
    /// A multiple of 1 MiB. The bytes after ``byteCount`` are zeros.
    public var extent: Extent
    /// Size of the disk in the image.
    public var byteCount: UInt64
    /// SHA-256 of the disk contents, in hexadecimal. Absent while the image is incomplete.
    public var digest: String?
    /// Milliseconds since 1970.
    public var addedAt: WallTime
    /// Node that is creating the image.
    public var maker: NodeID?

    public init(extent: Extent, byteCount: UInt64, digest: String? = nil, addedAt: WallTime, maker: NodeID? = nil) {
        self.extent = extent
        self.byteCount = byteCount
        self.digest = digest
        self.addedAt = addedAt
        self.maker = maker
    }

    /// ``byteCount`` in whole blocks of any disk.
    public var wholeByteCount: UInt64 { (byteCount + 4_095) / 4_096 * 4_096 }

    /// What an image is called on its volume.
    public static func extentName(_ name: ImageName) -> String { "\(extentPrefix)\(name)" }
    /// No machine's disk is called so: machines' names have no dot.
    public static let extentPrefix = ".image/"
    /// So that the extent's name has room in a partition table.
    public static let maximumNameLength = 29
}
