import ClusterModel
import Foundation

/// What the node service tells `apus-heartbeat` to do. It stays in force while the service is down or has no quorum.
public struct HeartbeatAssignment: Hashable, Sendable, Codable {
    /// A volume on which the node writes its heartbeat.
    public struct Volume: Hashable, Sendable, Codable {
        /// The disk that holds the volume.
        public var disk: DiskID
        /// The volume's own identifier.
        public var id: UUID
        /// The LUN under which the node service knows the disk.
        public var lun: UInt16?
        /// What lets the node write to the volume; nil while it may not.
        public var access: Access?
        /// Whether VMs of this node are on it. If not, it may be erased while this node is away.
        public var isInUse: Bool
        /// True for a backend disk, which has its own `apus-diskd`; nil for a disk on the SAN.
        public var isBackend: Bool?

        /// Creates an entry.
        public init(disk: DiskID, id: UUID, lun: UInt16?, access: Access?, isInUse: Bool, isBackend: Bool = false) {
            self.disk = disk
            self.id = id
            self.lun = lun
            self.access = access
            self.isInUse = isInUse
            self.isBackend = isBackend ? true : nil
        }
    }

    /// What lets a node write to a volume.
    public enum Access: Hashable, Sendable, Codable {
        /// A registration that the log has confirmed. A newer one does not count: the node may have been fenced while it registered.
        case registered(key: UInt64)
        /// The array has no persistent reservations.
        case unreserved
    }

    /// The cluster's identifier.
    public var cluster: UUID
    /// This node.
    public var node: NodeID
    /// Sorted by disk.
    public var volumes: [Volume]
    /// The node's ``ClusterNode/lossIndex``. Reset requests up to it are void.
    public var lastLoss: UInt64
    /// Whether the node may keep its VMs running without quorum.
    public var allowsIsolation: Bool
    /// Whether the node has a watchdog, so that reset requests must be read.
    public var hasWatchdog: Bool
    /// Whether the node had quorum and was up in the log when the node service looked last.
    public var hasQuorum = true
    /// The state of the node's VMs, as the node service saw it last.
    public var condition = StorageHeartbeat.Condition.running
    /// The cluster's heartbeat timeout; nil for the default.
    public var timeoutMilliseconds: Int?

    /// The heartbeat timeout that applies.
    public var timeout: Duration { timeoutMilliseconds.map { .milliseconds($0) } ?? HeartbeatTiming.timeout }

    /// Creates an assignment for a node whose VMs are running.
    public init(
        cluster: UUID, node: NodeID, volumes: [Volume], lastLoss: UInt64, allowsIsolation: Bool, hasWatchdog: Bool,
        timeoutMilliseconds: Int? = nil
    ) {
        self.cluster = cluster
        self.node = node
        self.volumes = volumes
        self.lastLoss = lastLoss
        self.allowsIsolation = allowsIsolation
        self.hasWatchdog = hasWatchdog
        self.timeoutMilliseconds = timeoutMilliseconds
    }
}
