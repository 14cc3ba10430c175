/// A disk image that the cluster keeps on a volume: an installation medium, or what new disks begin with.
public struct LibraryImage: Hashable, Sendable, Codable {
    /// In whole MiB; what is behind ``byteCount`` is zeros.
    public var extent: Extent
    /// Of the disk that the image holds.
    public var byteCount: UInt64
    /// SHA-256 of these bytes, in hexadecimal digits; nil while it is not whole.
    public var digest: String?
    public var addedAt: WallTime
    /// The node that makes it; nil when it is whole.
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
