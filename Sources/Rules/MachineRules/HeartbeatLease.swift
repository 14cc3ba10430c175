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

    /// When the last successful heartbeat on each volume was sent.
    private var sentAt: [DiskID: Duration] = [:]

    /// Creates a lease that has expired.
    public init() {}

    /// Records a heartbeat whose write succeeded, and after which the node's reservation key was still registered.
    public mutating func renew(on volume: DiskID, sentAt time: Duration) { sentAt[volume] = time }

    /// The end of the lease, which needs a heartbeat on each of these volumes; nil if one has none.
    public func end(on volumes: some Collection<DiskID>) -> Duration? {
        let times = volumes.compactMap { sentAt[$0] }
        return times.count == volumes.count ? times.min().map { $0 + HeartbeatTiming.lease } : nil
    }
}
