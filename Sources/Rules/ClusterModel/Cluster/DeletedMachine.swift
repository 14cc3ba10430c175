import Foundation

/// A deleted machine whose disks are still there: it can be had back until somebody needs their room.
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
    public var awaitsFirstCopy: Bool?
    /// See ``ClusterMachine/uncommittedFailover``.
    public var uncommittedFailover: UncommittedFailover?
    /// See ``ClusterMachine/generationID``.
    public var generationID: UUID?
    public var deletedAt: WallTime
    /// Who asked for it; nil where that is not known.
    public var deletedBy: String?
    /// Its room is being taken back, so it cannot be restored any more; nil for not.
    public var isDiscarded: Bool?
    /// True for a replica that `apus replica remove` has deleted; otherwise nil. If the other site replicates the VM again, the new
    /// replica replaces this one. From level 22 on.
    public var isReplaceable: Bool?
    /// True for the disks that an in-place restore has replaced; otherwise nil. From level 23 on.
    public var isReplacedByRestore: Bool?

    public init(machine: VirtualMachine, epoch: UInt64, policy: MachinePolicy?, deletedAt: WallTime, deletedBy: String?) {
        self.machine = machine
        self.epoch = epoch
        self.policy = policy
        self.deletedAt = deletedAt
        self.deletedBy = deletedBy
    }
}
