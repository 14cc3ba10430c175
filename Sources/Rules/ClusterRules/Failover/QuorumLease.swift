import ClusterModel

/// The time until which quorum permits a node to feed a precise watchdog (decision 0127). Times are on the node's monotonic clock.
///
/// Corosync can report the quorum of a ring that the other nodes have left long ago, for example after it was stopped. It can also
/// deliver one more message there, with the token that it still holds. A second message needs the token to pass through all members.
/// Two consecutive probes therefore prove that the node was in a ring with quorum after the first probe began.
public struct QuorumLease: Hashable, Sendable {
    /// When the lease ends; nil if the node never had one.
    public private(set) var end: Duration?
    /// When the previous probe began; nil if it failed.
    private var previousStart: Duration?

    /// Creates a lease that has expired.
    public init() {}

    /// Records a probe. A probe must begin after the previous one has ended.
    ///
    /// - Parameter succeeded: Whether the node received its own message through the ring, and had quorum afterward.
    public mutating func recordProbe(startedAt start: Duration, succeeded: Bool) {
        if succeeded, let previousStart { end = previousStart + HeartbeatTiming.lease }
        previousStart = succeeded ? start : nil
    }
}
