import ClusterModel

/// Decides when the heartbeat process stops the node's guests, in place of a node service that is down or hangs.
public struct GuestGuard: Hashable, Sendable {
    /// What to do with all QEMU processes of the node.
    public enum Action: Hashable, Sendable {
        /// Their VMs may start on other nodes.
        case suspend
        case resume
        case wait
    }

    /// What is known about the node service.
    public enum Service: Hashable, Sendable {
        /// It pauses guests itself. `hasQuorum` is true if the log has the node as up.
        case active(hasQuorum: Bool)
        case inactive
    }

    /// Whether the node has had quorum without a break since the service last said so. Only then can no other node have given it up.
    private var hasKeptQuorum = true
    private var lastStep: Duration?

    /// Creates the guard of a node whose service has quorum.
    public init() {}

    /// To be called several times a second.
    ///
    /// - Parameters:
    ///   - isFenced: Whether the node's registration was removed from a volume.
    ///   - isQuorate: Whether Corosync has quorum. That can prevent a suspension, but never ends one.
    public mutating func step(hasLease: Bool, service: Service, isFenced: Bool, isQuorate: Bool, at now: Duration) -> Action {
        // A host that was frozen may have missed the loss of quorum.
        let wasFrozen = lastStep.map { now - $0 >= HeartbeatTiming.lease } ?? false
        lastStep = now
        if case .active(let hasQuorum) = service {
            hasKeptQuorum = hasQuorum
            return hasLease ? .resume : .wait
        }
        hasKeptQuorum = hasKeptQuorum && isQuorate && !wasFrozen
        return hasLease ? .resume : hasKeptQuorum && !isFenced ? .wait : .suspend
    }
}
