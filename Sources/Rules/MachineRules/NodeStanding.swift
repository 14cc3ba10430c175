/// What one node knows of the partition it is in, at one moment.
public struct PartitionFacts: Hashable, Sendable {
    /// Whether the ring has quorum; see `RingQuorum`.
    public var isQuorate: Bool
    /// False from a new ring until votequorum has spoken about that ring: its last word is about the ring before.
    public var isRingDecided: Bool
    /// Whether an epoch of the log is open here, for this ring.
    public var isEpochOpen: Bool
    /// Another node has taken this one's right to write: it has quorum, whatever is known here, and may run the machines by now.
    public var isFenced = false
    /// Whether the storage heartbeat lets VMs run without quorum.
    public var lease = HeartbeatLease.State.unused
    /// Whether a majority of the nodes has promised not to continue without this node.
    public var hasPeerLease = false
    public init(isQuorate: Bool, isRingDecided: Bool, isEpochOpen: Bool) {
        self.isQuorate = isQuorate
        self.isRingDecided = isRingDecided
        self.isEpochOpen = isEpochOpen
    }
    /// Both counts agree, about this ring.
    public var isOpen: Bool { isQuorate && isRingDecided && isEpochOpen }
    /// Quorum is known to be lost, not merely unknown.
    public var isLost: Bool { isRingDecided && !isQuorate || isFenced }
}

/// What a node may do with its machines, by its quorum: everything, keep them as they are, hold them, or end them.
///
/// Time comes in as an argument and must be monotonic.
public struct NodeStanding: Hashable, Sendable {
    /// How long "not known yet" may last before it is treated as lost.
    ///
    /// Safety does not rest on it: the other side fences this node before it starts anything of it. What this bounds is how long a
    /// guest may answer on the network beside its successor. Taking the witness over lasts up to 3 s, and in that time a surviving
    /// node should not pause its guests, hence more than 3; votequorum waits at most 5 s (`sync_timeout`) for its devices, hence less.
    public static let undecidedLimit = Duration.seconds(4)
    /// The same for a service that has just started, which on a busy host takes longer to find its cluster.
    public static let startLimit = Duration.seconds(20)
    /// The same for a node with a peer lease. Several rings can follow one another, and each can wait for a stalled witness.
    public static let peerLeaseLimit = Duration.seconds(15)

    public enum Phase: Hashable, Sendable {
        case open
        /// A new ring, or no epoch yet. Nothing starts; what runs goes on.
        case undecided(since: Duration)
        /// Quorum is lost, but the storage heartbeat keeps the other nodes from fencing this one. Running VMs continue, and no VM starts.
        case isolated
        /// Quorum is lost: processors stand, memory is kept.
        case lost(since: Duration)
        /// It has been lost for so long, in seconds, that machines end.
        case givenUp(after: Int)
    }
    public private(set) var phase: Phase
    private var hasBeenOpen = false

    /// A node begins without knowing anything.
    public init(now: Duration) { phase = .undecided(since: now) }

    /// Whether the service has just started and is still looking for its cluster.
    public var isStarting: Bool { if case .undecided = phase { !hasBeenOpen } else { false } }

    /// - Parameter secondsUntilStop: How long VMs stay paused without quorum before they are stopped; nil for no limit.
    public mutating func step(_ facts: PartitionFacts, now: Duration, secondsUntilStop: Int?) {
        if facts.isOpen {
            (phase, hasBeenOpen) = (.open, true)
            return
        }
        let hasLease = facts.lease == .valid && !facts.isFenced
        if phase == .open { phase = .undecided(since: now) }
        switch phase {
        case .undecided(let since) where now - since >= patience(facts): phase = hasLease ? .isolated : .lost(since: now)
        case .isolated where !hasLease: phase = .lost(since: now)
        case .lost where hasLease: phase = .isolated
        default: break
        }
        if case .lost(let since) = phase, let secondsUntilStop, now - since >= .seconds(secondsUntilStop) {
            phase = .givenUp(after: secondsUntilStop)
        }
    }

    private func patience(_ facts: PartitionFacts) -> Duration {
        if facts.isLost { return .zero }
        guard hasBeenOpen else { return Self.startLimit }
        if facts.lease == .expired, facts.hasPeerLease { return Self.peerLeaseLimit }
        // A majority that this node is not part of starts its VMs as soon as the lease has expired.
        return facts.lease == .expired && !facts.isRingDecided ? .zero : Self.undecidedLimit
    }
}
