import Logging

/// Limits identical log entries, so that a retry loop cannot flood the journal.
///
/// An entry is written ten times, and then once a minute for as long as it keeps repeating.
package struct LogRepeatFilter: Sendable {
    private static let burst = 10
    private static let interval = Duration.seconds(60)
    /// A longer pause ends a series.
    private static let pause = Duration.seconds(15)
    /// Bounds the memory. Further entries are written without a limit.
    private static let capacity = 10_000

    private struct Series {
        var count = 0
        var suppressed = 0
        var seenAt: Duration
        var writtenAt: Duration
    }
    private var series: [String: Series] = [:]
    private var nextCleanup = Duration.zero

    package init() {}

    /// Decides whether to write an entry. Entries about a user or a caller are always written, because audits and fail2ban count them.
    ///
    /// - Returns: The number of identical entries that were suppressed before this one; nil to suppress it.
    package mutating func admit(_ line: String, metadata: Logger.Metadata, at now: Duration) -> Int? {
        guard metadata["user"] == nil, metadata["caller"] == nil else { return 0 }
        if now >= nextCleanup {
            series = series.filter { now - $0.value.seenAt <= Self.pause }
            nextCleanup = now + Self.pause
        }
        guard series.count < Self.capacity || series[line] != nil else { return 0 }
        var current = series[line] ?? Series(seenAt: now, writtenAt: now)
        defer { series[line] = current }
        (current.count, current.seenAt) = (now - current.seenAt > Self.pause ? 1 : current.count + 1, now)
        guard current.count <= Self.burst || now - current.writtenAt >= Self.interval else {
            current.suppressed += 1
            return nil
        }
        let suppressed = current.suppressed
        (current.suppressed, current.writtenAt) = (0, now)
        return suppressed
    }
}
