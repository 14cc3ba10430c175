import Foundation

/// What a volume says of itself: which room has which name, and who owned machines there last.
public struct VolumeReading: Hashable, Sendable {
    /// An extent as the volume's partition table has it.
    public struct Room: Hashable, Sendable {
        public var named: NamedExtent
        /// Rises from each extent of a name to the next that was given. nil for those of versions that did not keep it.
        public var order: UInt64?
        /// A disk image begins there. Looked at only where several extents have one name.
        public var beginsImage: Bool
        /// Whether the extent begins with a LUKS header.
        public var isEncrypted: Bool
        public init(named: NamedExtent, order: UInt64?, beginsImage: Bool = false, isEncrypted: Bool = false) {
            self.isEncrypted = isEncrypted
            self.named = named
            self.order = order
            self.beginsImage = beginsImage
        }
    }
    public var disk: DiskID
    /// Drawn when it was initialised; a copy of the disk has the same.
    public var id: UUID
    public var label: String
    /// The name of the cluster that initialised it.
    public var cluster: String
    public var rooms: [Room]
    /// By ownership slot.
    public var owners: [Int: OwnershipRecord]
    /// Ownership slots that cannot be read.
    public var unreadable: Set<Int>

    public init(
        disk: DiskID, id: UUID, label: String, cluster: String, rooms: [Room], owners: [Int: OwnershipRecord], unreadable: Set<Int> = []
    ) {
        self.disk = disk
        self.id = id
        self.label = label
        self.cluster = cluster
        self.rooms = rooms
        self.owners = owners
        self.unreadable = unreadable
    }
}
