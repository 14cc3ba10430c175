/// A disk image that the cluster keeps on a volume: an installation medium, or what new disks begin with.
public struct LibraryImage: Hashable, Sendable, Codable {
    /// A multiple of 1 MiB. Unless the image is sparse, the bytes after ``byteCount`` are zeros.
    public var extent: Extent
    /// Size of the disk in the image.
    public var byteCount: UInt64
    /// SHA-256 of the disk contents, in hexadecimal. Absent while the image is incomplete.
    public var digest: String?
    /// Milliseconds since 1970.
    public var addedAt: WallTime
    /// Node that is creating the image.
    public var maker: NodeID?
    /// The name as typed, if it differs from the identifier.
    public var displayName: DisplayName?
    /// True if the extent holds a qcow2 image with only the data. Otherwise absent.
    public var isSparse: Bool?
    /// True for the image of a CD or DVD that was added at level 26 or later. Otherwise absent.
    public var isISO: Bool?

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
    public static func extentName(_ name: ImageName) -> String {
        extentPrefix + NamedExtent.shortened(name.rawValue, to: NamedExtent.maximumNameLength - extentPrefix.utf8.count)
    }
    /// No machine's disk is called so: machines' names have no dot.
    public static let extentPrefix = ".image/"

    /// The lowest configuration level at which every node can keep the image under a name.
    func level(named name: ImageName) -> Int {
        let isNew = displayName != nil || isSparse != nil || isISO != nil || !Self.extentName(name).hasSuffix(name.rawValue)
        return isNew ? ClusterState.safeDefaultsLevel : ClusterCoding.oldestSupportedLevel
    }
}
