import ClusterModel

/// What a reader knows about one node's heartbeat on one volume. Times are on the reader's monotonic clock.
public struct HeartbeatObservation: Hashable, Sendable {
    /// The last heartbeat; nil if the sector holds none.
    public private(set) var heartbeat: StorageHeartbeat?
    /// The last heartbeat was sent before this time.
    public private(set) var sentBefore: Duration
    /// The last heartbeat reached the volume after this time; nil if no change was seen.
    public private(set) var writtenAfter: Duration?
    /// For how long reads have shown no change. Time in which the reader could not read does not count: the writer may have stalled, too.
    public private(set) var unchangedFor = Duration.zero
    /// When the last successful read was sent.
    public private(set) var readAt: Duration

    /// Starts with the result of a first read.
    public init(_ heartbeat: StorageHeartbeat?, readAt: Duration, completedAt: Duration) {
        self.heartbeat = heartbeat
        self.readAt = readAt
        sentBefore = completedAt
    }

    /// Records the result of a later read.
    public mutating func update(_ new: StorageHeartbeat?, readAt now: Duration, completedAt: Duration) {
        defer { readAt = now }
        if let new, new != heartbeat {
            (heartbeat, sentBefore, writtenAfter, unchangedFor) = (new, completedAt, readAt, .zero)
        } else {
            unchangedFor += min(max(now - max(readAt, sentBefore), .zero), HeartbeatTiming.interval * 2)
        }
    }

    /// The timeout of this heartbeat. The writer may still use an earlier, higher setting.
    func timeout(in state: ClusterState) -> Duration { max(state.heartbeatTimeout, heartbeat?.timeout ?? .zero) }

    /// When the guests of a fenced node have certainly stopped.
    ///
    /// - Parameters:
    ///   - fencedAt: When the fence was complete. No later heartbeat renews the lease.
    ///   - observations: One for each volume of the node; nil where nothing was read.
    public static func leaseEnd(fencedAt: Duration, _ observations: [HeartbeatObservation?], in state: ClusterState) -> Duration {
        let ends = observations.map { observation -> Duration in
            guard let observation, observation.readAt >= fencedAt else { return fencedAt + state.longestHeartbeatTimeout }
            return min(observation.sentBefore, fencedAt) + observation.timeout(in: state)
        }
        return ends.max() ?? fencedAt
    }
}
