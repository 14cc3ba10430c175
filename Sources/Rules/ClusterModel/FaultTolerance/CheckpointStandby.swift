/// The paused copy of a fault-tolerant VM on another node, which receives its checkpoints (decision 0128).
public struct CheckpointStandby: Hashable, Sendable, Codable {
    /// Whether the guest can continue on the standby.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        /// The standby may lack a checkpoint.
        case copying
        /// The standby has the checkpoint of all output that the source has released.
        case synchronized
    }

    /// The node of the standby.
    public var node: NodeID
    /// Identifies the standby. It is the log index of the assignment, unless an earlier standby had a higher one.
    public var generation: UInt64
    /// Whether the guest can continue on the standby.
    public var state: State

    /// Describes a standby.
    public init(node: NodeID, generation: UInt64, state: State) { (self.node, self.generation, self.state) = (node, generation, state) }
}

/// A step in the life of a ``CheckpointStandby``. The owner of the VM proposes it.
public enum StandbyChange: Hashable, Sendable, Codable {
    /// Reserves a node for a new standby.
    case assign(NodeID)
    /// Records that the standby has acknowledged its first checkpoint.
    case confirm(generation: UInt64)
    /// Gives the standby up, so that the source can continue alone. `detail` consists of sentences.
    case drop(generation: UInt64, reason: StandbyDropReason, detail: String? = nil)
    /// Fails the VM over to its standby after a crash. QEMU and the relay of the owner have ended, and so has their I/O.
    case handOver(generation: UInt64)

    enum AssignCodingKeys: String, CodingKey { case _0 = "node" }
}

/// Why a VM has lost its standby. The raw values are stored in events.
public enum StandbyDropReason: String, Hashable, Sendable, Codable, CaseIterable {
    case linkLost = "link-lost"
    case buildFailed = "build-failed"
    case overloaded
    case operation
    case nodeLost = "node-lost"
    case nodeDrained = "node-drained"
    case ownerIsolated = "owner-isolated"
    case reconfigured
    case quorumForced = "quorum-forced"

    /// Whether the drop is the result of a fault, and not of a request.
    public var isFailure: Bool { self != .operation && self != .nodeDrained && self != .reconfigured }

    /// Completes the sentence "The standby was dropped because …".
    public var clause: String {
        switch self {
        case .linkLost: "it stopped responding"
        case .buildFailed: "it could not be built"
        case .overloaded: "its checkpoints were too large or too slow"
        case .operation: "an operation on the VM cannot run during checkpoints"
        case .nodeLost: "its node is down"
        case .nodeDrained: "its node was paused or drained"
        case .ownerIsolated: "the owner of the VM is isolated"
        case .reconfigured: "the settings of the VM have changed"
        case .quorumForced: "quorum was forced"
        }
    }
}

/// The proof that the log has given up a standby, and all earlier ones of the same owner.
public struct StandbyDrop: Hashable, Sendable, Codable {
    /// The node of the standby; the owner if a forced log has lost the assignment.
    public var node: NodeID
    /// The ``CheckpointStandby/generation`` of the standby.
    public var generation: UInt64
    /// Why the standby was dropped.
    public var reason: StandbyDropReason
    /// What the owner has observed, as sentences.
    public var detail: String?
    /// When the standby was dropped.
    public var time: WallTime
    /// How many standbys in a row have failed within a short time; 0 if this one has not failed.
    public var failures: Int

    /// Describes the drop of a standby.
    public init(of standby: CheckpointStandby, reason: StandbyDropReason, detail: String?, time: WallTime, failures: Int) {
        (node, generation) = (standby.node, standby.generation)
        (self.reason, self.detail, self.time, self.failures) = (reason, detail, time, failures)
    }
}
