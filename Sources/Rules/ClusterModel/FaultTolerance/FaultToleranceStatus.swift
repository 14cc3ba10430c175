/// The checkpoints of a running VM that has the setting faultTolerance.
public struct FaultToleranceStatus: Hashable, Sendable, Codable {
    /// The progress of the protection.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        /// The owner is about to build a standby.
        case starting
        /// The standby receives the memory of the guest.
        case copying
        /// The standby receives checkpoints.
        case synchronized
        /// The VM has no standby.
        case unprotected
    }

    /// The guest can continue after a node failure only in the state synchronized.
    public var state: State
    /// Node of the standby. Absent if there is none.
    public var standby: NodeName?
    /// Why the VM has no standby.
    public var problem: String?
    /// Time between the last two checkpoints. It is the usual delay of the guest's network output.
    public var intervalMilliseconds: Double?
    /// Time for which the last checkpoint paused the guest.
    public var pauseMilliseconds: Double?
    /// Size of the last checkpoint.
    public var checkpointBytes: UInt64?

    /// Creates a status without measurements.
    public init(state: State, standby: NodeName? = nil, problem: String? = nil) {
        (self.state, self.standby, self.problem) = (state, standby, problem)
    }
}

/// What the guest of a fault-tolerant VM would do if its node failed now.
public struct RecoveryStatus: Hashable, Sendable, Codable {
    /// The effect on the guest.
    public enum Outcome: String, Hashable, Sendable, Codable, CaseIterable {
        /// The guest continues on its standby, with its memory and its connections.
        case continues
        /// The guest boots on another node.
        case reboots
        /// A fact is missing, or the failover itself would not work.
        case unknown
    }

    /// The outcome is unknown if a fact is missing, or if the failover itself would not work.
    public var outcome: Outcome
    /// Why the guest would not continue.
    public var reason: String?

    /// Creates a status.
    public init(_ outcome: Outcome, reason: String? = nil) { (self.outcome, self.reason) = (outcome, reason) }
}
