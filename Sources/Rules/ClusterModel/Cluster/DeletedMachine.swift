import Foundation

/// A deleted VM whose disks are kept, so that it can be undeleted.
public struct DeletedMachine: Hashable, Sendable, Codable {
    public var machine: VirtualMachine
    /// Of its last ownership record: the next one counts on from there.
    public var epoch: UInt64
    public var policy: MachinePolicy?
    /// See ``ClusterMachine/savedState``.
    public var savedState: MemoryImage?
    /// See ``ClusterMachine/snapshots``.
    public var snapshots: [String: SnapshotDetails]?
    /// See ``ClusterMachine/replication``. An undeleted replica must not become a VM that can start.
    public var replication: ReplicationState?
    /// See ``ClusterMachine/formerReplication``.
    public var formerReplication: FormerReplication?
    /// See ``ClusterMachine/demotions``.
    public var demotions: UInt64?
    /// See ``ClusterMachine/awaitsFirstCopy``.
    @OmittedIfFalse public var awaitsFirstCopy = false
    /// See ``ClusterMachine/uncommittedFailover``.
    public var uncommittedFailover: UncommittedFailover?
    /// See ``ClusterMachine/generationID``.
    public var generationID: UUID?
    public var deletedAt: WallTime
    /// Who asked for it; nil where that is not known.
    public var deletedBy: String?
    /// Its room is being taken back, so it cannot be restored any more.
    @OmittedIfFalse public var isDiscarded = false
    /// True for a replica that `apus replica remove` has deleted. If the other site replicates the VM again, the new
    /// replica replaces this one after its retention period.
    @OmittedIfFalse public var isReplaceable = false
    /// The UUID of the VM whose disks an in-place restore has replaced; otherwise nil. From level 26 on.
    public var originalID: UUID?
    /// True for the disks that an in-place restore has replaced.
    @OmittedIfFalse public var isReplacedByRestore = false
    /// From level 26 on. Without it, only a request that names the VM purges it.
    public var retention: RetentionPeriod?

    /// Whether the retention period has ended, so that a request that needs the space or the place in the list may purge the VM.
    public var isExpired: Bool { retention?.remainingSeconds == 0 }
    /// Whether a request that does not name the VM may free its space.
    public var isReclaimable: Bool { isExpired || isDiscarded }

    public init(machine: VirtualMachine, epoch: UInt64, policy: MachinePolicy?, deletedAt: WallTime, deletedBy: String?) {
        self.machine = machine
        self.epoch = epoch
        self.policy = policy
        self.deletedAt = deletedAt
        self.deletedBy = deletedBy
    }
}
