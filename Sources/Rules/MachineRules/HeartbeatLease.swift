import ClusterModel

/// The time until which a node's storage heartbeat keeps other nodes from starting its VMs. Times are on the node's monotonic clock.
public struct HeartbeatLease: Hashable, Sendable {
    /// A lease at one moment.
    public enum State: Hashable, Sendable {
        /// The node writes no heartbeat, so only quorum counts.
        case unused
        case valid
        case expired
    }

    /// When the lease ends on each volume.
    private var ends: [DiskID: Duration] = [:]

    /// Creates a lease that has expired.
    public init() {}

    /// Records a heartbeat whose write succeeded, and after which the node's reservation key was still registered.
    /// Heartbeats on different paths can complete in any order.
    public mutating func renew(on volume: DiskID, sentAt time: Duration, timeout: Duration = HeartbeatTiming.timeout) {
        ends[volume] = max(ends[volume] ?? .zero, time + HeartbeatTiming.lease(for: timeout))
    }

    /// Shortens the lease to fit a new timeout. Call this before a heartbeat announces that timeout.
    public mutating func limit(toTimeout timeout: Duration, at now: Duration) {
        ends = ends.mapValues { min($0, now + HeartbeatTiming.lease(for: timeout)) }
    }

    /// The end of the lease, which needs a heartbeat on each of these volumes; nil if one has none.
    public func end(on volumes: some Collection<DiskID>) -> Duration? {
        let times = volumes.compactMap { ends[$0] }
        return times.count == volumes.count ? times.min() : nil
    }
}
