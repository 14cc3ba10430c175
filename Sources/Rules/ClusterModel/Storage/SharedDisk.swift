import Foundation

/// What names a shared disk the same way on every node.
///
/// NAA or EUI-64 designator when the array has one that is its own, else T10 vendor designator and unit serial number
/// (SPC-4 7.8.6 and 7.8.15). tgt derives NAA from its own numbering, so two targets can offer the same one; T10 + serial is used there.
public struct DiskID: RawRepresentable, Hashable, Sendable, Codable, Comparable, CustomStringConvertible, CodingKeyRepresentable {
    public let rawValue: String
    public init(rawValue: String) { self.rawValue = rawValue }
    public init(_ rawValue: String) { self.rawValue = rawValue }
    public var description: String { rawValue }
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// A contiguous run of bytes of one shared disk that holds one virtual disk.
public struct Extent: Hashable, Sendable, Codable {
    public var disk: DiskID
    /// Offset from the start of the shared disk, a multiple of 1 MiB.
    public var byteOffset: UInt64
    public var byteCount: UInt64
    public init(disk: DiskID, byteOffset: UInt64, byteCount: UInt64) {
        self.disk = disk
        self.byteOffset = byteOffset
        self.byteCount = byteCount
    }
}

/// The place of one machine's ownership record.
public struct OwnershipSlot: Hashable, Sendable, Codable {
    public var disk: DiskID
    public var index: Int
    public init(disk: DiskID, index: Int) {
        self.disk = disk
        self.index = index
    }
}

/// Which node may run a machine. Written on the shared disk, only by the owner it names and, at switchover, by that owner for its successor.
public struct OwnershipRecord: Hashable, Sendable, Codable {
    public var vmID: UUID
    public var owner: NodeName
    /// Rises by one with every write; of two readable copies the higher counts.
    public var epoch: UInt64
    public init(vmID: UUID, owner: NodeName, epoch: UInt64) {
        self.vmID = vmID
        self.owner = owner
        self.epoch = epoch
    }
}

/// What a shared disk carries.
public enum DiskContent: Hashable, Sendable, Codable {
    /// Zeros where a partition table, file system or header would be.
    case empty
    /// Carries an Apus header: a Cluster Shared Volume with its label.
    case clusterSharedVolume(id: UUID, label: String)
    /// Something that is not ours; the text names what was recognised ("GPT partition table with 2 partitions", "ext4 file system").
    case foreign(String)
    /// An Apus disk whose metadata cannot be trusted; the text says what is wrong.
    case damaged(String)

    // The names in JSON; Swift would call an unlabelled value `_0`.
    enum ForeignCodingKeys: String, CodingKey { case _0 = "description" }
    enum DamagedCodingKeys: String, CodingKey { case _0 = "description" }

    /// What the disk carries, for people: a few words.
    public var sentence: String {
        switch self {
        case .empty: "empty"
        case .clusterSharedVolume(_, let label): "Cluster Shared Volume \(label)"
        case .foreign(let what): what
        case .damaged(let what): "damaged: \(what)"
        }
    }
}

/// A line of `apus disk list`.
public struct SharedDiskStatus: Hashable, Sendable, Codable {
    public var id: DiskID
    public var lun: Int
    public var vendor: String
    public var product: String
    public var serial: String
    public var byteCount: UInt64
    public var blockByteCount: Int
    public var content: DiskContent
    /// Free space, without the reserved space. Set only for a volume.
    public var freeByteCount: UInt64?
    /// Unallocated space that is reserved for the failover of replicas.
    public var reservedByteCount: UInt64?
    /// Space used by deleted VMs.
    public var deletedByteCount: UInt64?
    /// Space used by deleted VMs whose retention period has ended. It is freed when it is needed.
    public var reclaimableByteCount: UInt64?
    public var extents: [NamedExtent]
    /// The extents that belong to deleted VMs. Another VM can have the same name by now.
    public var deletedExtents: [Extent]?
    /// Size of the LUN, if the LUN has grown and byteCount has not been updated yet.
    public var grownByteCount: UInt64?
    /// Maximum number of extents on the volume.
    public var extentLimit: Int?
    /// nil unless the disk is a volume and the node is a cluster member.
    public var volumeState: VolumeState?
    /// The cluster that the volume belongs to. Set only for a volume.
    public var owner: VolumeOwner?
    /// True if the volume belongs to another cluster, or was released. Otherwise absent.
    public var isForeign: Bool?
    /// Nodes that still use an image or freed space on the volume. That space is not reused yet.
    ///
    /// These nodes hold an ``ExtentLease``.
    public var leasedBy: [String]?
    /// Free space that has not been returned to Ceph yet.
    public var pendingDiscardByteCount: UInt64?
    /// Absent for a LUN of the SAN.
    public var backend: BackendSummary?
    /// True if the volume accepts only encrypted VMs. Otherwise absent.
    @OmittedIfFalse public var requiresEncryption = false
    /// Space that VMs, deleted VMs and images occupy. Set only for a volume of the cluster.
    public var allocatedByteCount: UInt64?
    /// Space that would be allocated if all thin disks were full. The volume is overcommitted if this exceeds byteCount.
    public var provisionedByteCount: UInt64?
    /// Space of each VM on the volume, sorted by name.
    public var machines: [VMSpaceUsage]?
    /// Age of these values in seconds, if the disk does not respond. Otherwise absent.
    public var ageSeconds: Int?

    public init(
        id: DiskID, lun: Int, vendor: String, product: String, serial: String, byteCount: UInt64, blockByteCount: Int,
        content: DiskContent, freeByteCount: UInt64?, extents: [NamedExtent]
    ) {
        self.id = id
        self.lun = lun
        self.vendor = vendor
        self.product = product
        self.serial = serial
        self.byteCount = byteCount
        self.blockByteCount = blockByteCount
        self.content = content
        self.freeByteCount = freeByteCount
        self.extents = extents
    }
}

extension SharedDiskStatus {
    /// Names the owner of a volume that the cluster does not use, and the command that takes it over; nil for other disks.
    public var takeOverAdvice: String? {
        guard case .clusterSharedVolume(_, let label) = content, let owner else { return nil }
        return "The volume \(label) \(owner.relation). To take it over, run: \(owner.takeOverCommand(for: id))"
    }
}

/// An extent with the name it bears in the partition table: `MACHINE/DISK`.
public struct NamedExtent: Hashable, Sendable, Codable {
    /// MACHINE/DISK
    public var name: String
    public var extent: Extent
    public init(name: String, extent: Extent) {
        self.name = name
        self.extent = extent
    }

    /// The length of a partition name (UEFI 2.9 section 5.3.3).
    public static let maximumNameLength = 36

    /// A part of an extent's name. If it is too long, its end is replaced with a hash.
    static func shortened(_ part: String, to length: Int) -> String {
        part.utf8.count <= length ? part : "\(part.prefix(max(length - 9, 0)))~\(DifferenceHash.shortText(of: part))"
    }
}
