import Foundation

/// A virtual machine in the care of the cluster.
public struct ClusterMachine: Hashable, Sendable, Codable {
    public var machine: VirtualMachine
    /// The node that may run it.
    public var owner: NodeID
    /// Counts changes of ownership, as ``OwnershipRecord/epoch`` on the shared disk does.
    public var epoch: UInt64
    /// How it came to its owner from another node. nil when it was never another's, or since before the cluster had level 6.
    public var arrival: Arrival?
    public var desired: DesiredState {
        didSet { if desired == .stopped { (pendingStart, startedAt) = (nil, nil) } }
    }
    /// When the running VM was started, restarted or reset. From level 26 on.
    public var startedAt: WallTime?
    /// Set from a failover or a failed restart until the guest runs.
    public var pendingStart: PendingStart?
    /// True while a user keeps the guest paused; otherwise nil.
    public var isPaused: Bool?
    /// The memory that the next start continues from. The guest must not run while it is set.
    public var savedState: MemoryImage?
    /// The descriptions and memory of snapshots, by snapshot name; nil for none.
    public var snapshots: [String: SnapshotDetails]?
    /// What the owner last reported that keeps it from being as desired; a sentence.
    public var problem: String?
    /// nil for the defaults.
    public var policy: MachinePolicy?
    /// When it failed over, the last ones; nil for never.
    public var failovers: [WallTime]?
    /// Its recent migrations by automatic balancing; nil for none.
    public var balancingHistory: [BalancingRecord]?
    /// The node that it left because that was drained.
    public var drainedFrom: NodeID?
    /// It is on its way back to ``drainedFrom``.
    @OmittedIfFalse public var isReturning = false
    /// What it becomes when it is started the next time; nil where nothing waits for that.
    public var planned: VMDefinition?
    /// What plans have made of it; nil for nothing yet.
    public var backups: [BackupPlanName: BackupRecord]?
    /// When it was created, renamed or undeleted; nil if that was before level 12.
    public var naming: Naming?
    /// nil if the VM has no counterpart at another site.
    public var replication: ReplicationState?
    /// nil unless replication was removed or interrupted by a deletion.
    public var formerReplication: FormerReplication?
    /// How often the VM has stopped being the primary at this site; nil for never. A recovery point records the count, and matches the
    /// disks only while the count is unchanged.
    public var demotions: UInt64?
    /// True from the VM's first replication until the other site has accepted it. A recovery point that exists there
    /// meanwhile belongs to an earlier VM with the same UUID, and must not be overwritten.
    @OmittedIfFalse public var awaitsFirstCopy = false
    /// Set while the journal keeps the recovery points from before a failover.
    public var uncommittedFailover: UncommittedFailover?
    /// The VM generation ID, which tells the guest that it was rolled back or copied (decision 0074); nil below level 19.
    public var generationID: UUID?
    /// Set while the balloon of the guest is known to work (decision 0125).
    public var balloon: BalloonRecord?
    /// The standby of a fault-tolerant VM (decision 0128).
    ///
    /// While it is set, only the QEMU process that sends the checkpoints may write to the disks. A takeover would ignore other writes.
    public var checkpointStandby: CheckpointStandby?
    /// The last standby that was dropped while the VM had its current owner.
    public var lastStandbyDrop: StandbyDrop?

    /// The point from which a name refers to a VM. Earlier events and tasks with that name are about another VM.
    public struct Naming: Hashable, Sendable, Codable {
        /// The last event before that point.
        public var lastEventID: UInt64
        /// The time of that point, for records that have no event ID.
        public var time: WallTime
        /// Marks the point after an event.
        public init(lastEventID: UInt64, time: WallTime) { (self.lastEventID, self.time) = (lastEventID, time) }
    }

    public init(
        machine: VirtualMachine, owner: NodeID, epoch: UInt64, desired: DesiredState, problem: String? = nil, policy: MachinePolicy? = nil
    ) {
        self.policy = policy
        self.machine = machine
        self.owner = owner
        self.epoch = epoch
        self.desired = desired
        self.problem = problem
    }
    public var name: VMName { machine.name }

    /// Whether another site owns the VM, so that only replication may change its disks and definition here.
    public var isStandby: Bool { replication?.role.mayRun == false }

    /// The generation ID that the guest sees after its next start; nil if it starts without the device, or cannot start at this site.
    public var generationIDAtStart: UUID? {
        let hasDevice =
            savedState.map { $0.layout >= HardwareLayout.generationID.rawValue } ?? (planned ?? machine.definition).supportsGenerationID
        return hasDevice && !isStandby ? generationID : nil
    }

    /// Whether the VM has failed over to this site, and its other recovery points can still be tested and selected.
    public var canSwitchPoint: Bool { uncommittedFailover != nil && replication?.role == .primary }

    /// Why the VM cannot move to the other site or fail back; nil if it can. The journal of a replica cannot keep these points.
    public var obstacleToBecomingReplica: String? {
        guard uncommittedFailover != nil else { return nil }
        return "The failover of \(name) is not committed, and this operation would delete its recovery points. Check the data, and "
            + "then run: apus replica commit \(name)"
    }

    /// Whether a failover of this primary restores a recovery point: the requested one, or the one whose restore was interrupted.
    public func acceptsFailover(toPoint point: String?) -> Bool {
        canSwitchPoint && (point != nil || uncommittedFailover?.isRestoring == true)
    }

    /// Why the disks cannot be used until the failover is repeated; nil if they can.
    public var incompleteFailoverProblem: String? {
        guard canSwitchPoint, uncommittedFailover?.isRestoring == true else { return nil }
        return "The failover of \(name) has not finished restoring its recovery point. To complete it, run: apus replica failover \(name)"
    }

    /// Whether backup plans apply to the VM. Replicas and their test copies are backed up at the site of the primary.
    public var isBackedUpByPlans: Bool { !machine.isIncomplete && (replication?.role ?? .primary) == .primary }

    /// The change of owner that gave a machine to another node; a node that renews its claim changes nothing about it.
    public struct Arrival: Hashable, Sendable, Codable {
        /// The epoch that the change made.
        public var epoch: UInt64
        public var cause: OwnerChangeCause
        public var from: NodeID
        public init(epoch: UInt64, cause: OwnerChangeCause, from: NodeID) {
            self.epoch = epoch
            self.cause = cause
            self.from = from
        }
    }

    /// Whether no other node has owned the machine since `node` held it under `epoch`: then what a QEMU there has in memory is as new as the disk.
    public func belongs(to node: NodeID, since epoch: UInt64) -> Bool {
        owner == node && epoch >= (arrival?.epoch ?? self.epoch)
    }

    /// Whether a copy is the machine that `node` received from a source which owned it under `epoch`: the very migration gave it away, and nobody has
    /// run it in between.
    public func wasReceived(by node: NodeID, from source: NodeID, under epoch: UInt64) -> Bool {
        guard owner == node else { return false }
        guard let arrival else { return self.epoch == epoch + 1 }
        return arrival == Arrival(epoch: epoch + 1, cause: .migration, from: source)
    }
}

/// What the operator wants a machine to be.
public enum DesiredState: String, Hashable, Sendable, Codable, CaseIterable {
    case running, stopped
}

/// Why a machine gets another owner.
public enum OwnerChangeCause: String, Hashable, Sendable, Codable, CaseIterable {
    /// Moved by its owner, which has let go of it.
    case migration
    /// Its owner is gone and cannot write any more.
    case failover
    /// The shared disk named another owner when nodes returned, and the log follows it.
    case reconciliation
}

/// A shared disk that the cluster has taken into use.
public struct ClusterDisk: Hashable, Sendable, Codable {
    public enum Use: Hashable, Sendable, Codable {
        case witness
        case clusterSharedVolume(id: UUID, label: String)
    }
    public var id: DiskID
    public var use: Use
    public var addedAt: WallTime
    /// True while the volume accepts no new VMs or images.
    @OmittedIfFalse public var isDraining = false
    /// True if the volume accepts only encrypted VMs.
    @OmittedIfFalse public var requiresEncryption = false
    public init(id: DiskID, use: Use, addedAt: WallTime) {
        self.id = id
        self.use = use
        self.addedAt = addedAt
    }
}

/// Something that takes several steps on several nodes and must be finished or undone after a crash.
public struct PendingOperation: Hashable, Sendable, Codable {
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case addNode = "add-node"
        case replaceWitness = "replace-witness"
    }
    public var id: UUID
    public var kind: Kind
    /// The node it is about.
    public var subject: NodeID?
    /// The node that drives it.
    public var driver: NodeID
    public var beganAt: WallTime
    /// How far it is; a few words chosen by the driver.
    public var step: String
    /// The step of an operation whose driver has begun anew and knows nothing of it any more.
    public static let abandoned = "abandoned"
    public init(id: UUID, kind: Kind, subject: NodeID?, driver: NodeID, beganAt: WallTime, step: String) {
        self.id = id
        self.kind = kind
        self.subject = subject
        self.driver = driver
        self.beganAt = beganAt
        self.step = step
    }
}
