import ClusterModel

/// When storage heartbeats are written and read.
///
/// A timeout counts from the read that first saw a heartbeat. All nodes therefore write at the same wall-clock times, and read shortly
/// afterwards. Clocks that differ only make a failover up to one interval slower, because no lease or timeout uses the wall clock.
public enum HeartbeatSchedule {
    /// The time from a write to the read, which covers the write's latency and the usual offset between synchronized clocks.
    public static let readOffset = Duration.milliseconds(25)
    /// Keeps slow storage from receiving requests without a break.
    private static let shortestDelay = Duration.milliseconds(10)

    /// Returns the delay until the next write.
    ///
    /// - Parameter duration: How long the last write took.
    public static func writeDelay(after duration: Duration, at now: WallTime) -> Duration { delay(after: duration, at: now, offset: .zero) }

    /// Returns the delay until the next read. A heartbeat that is about to time out is read at that moment.
    ///
    /// - Parameters:
    ///   - duration: How long the last read took.
    ///   - observations: The results of that read.
    public static func readDelay(
        after duration: Duration, at now: WallTime, observations: some Sequence<HeartbeatObservation>, in state: ClusterState
    ) -> Duration {
        let timeouts = observations.map { $0.timeout(in: state) - $0.unchangedFor }.filter { $0 > .zero }
        return timeouts.reduce(delay(after: duration, at: now, offset: readOffset)) { min($0, max($1 - duration, shortestDelay)) }
    }

    private static func delay(after duration: Duration, at now: WallTime, offset: Duration) -> Duration {
        let interval = HeartbeatTiming.interval
        let position = Duration.milliseconds(now.rawValue) - offset
        let untilNext = interval * (Int((position / interval).rounded(.down)) + 1) - position
        return max(min(untilNext, interval - duration), shortestDelay)
    }
}
