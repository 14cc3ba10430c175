/// When the next replication cycle of a VM starts. Times are readings of a monotonic clock.
public struct ReplicationSchedule: Hashable, Sendable {
    /// How many short cycles a node starts concurrently.
    public static let shortSlots = 6
    /// How many bulk cycles a node runs concurrently. They have their own slots, so they cannot starve short cycles.
    public static let bulkSlots = 2
    /// The limit for all cycles of a node.
    public static let totalSlots = 16
    /// A cycle that has run for this long, for example under a bandwidth limit, frees its short slot.
    public static let shortCycle = Duration.seconds(15)

    /// How a cycle ended.
    public enum Outcome: Hashable, Sendable, CaseIterable {
        case completed, failed
        /// An operation on the VM took precedence.
        case interrupted
        /// The cycle has much to read, and no bulk slot was free.
        case deferred
    }

    /// The time between the starts of two cycles.
    public var interval: Duration
    /// Whether a caller waits for a recovery point.
    public var isRequested = false
    /// Whether the cycle has a bulk slot or waits for one.
    public var isBulk = false
    public private(set) var isRunning = false
    private var startedAt: Duration?
    private var retryAt: Duration?
    private var failures = 0

    /// The first cycle is due at once.
    public init(interval: Duration) { self.interval = interval }

    /// The earliest start of the next cycle. A request skips the interval and the backoff after a failure.
    public var dueAt: Duration {
        if let retryAt, !isRequested || failures == 0 { return retryAt }
        return isRequested ? .zero : startedAt.map { $0 + interval } ?? .zero
    }

    /// Records the start of a cycle.
    public mutating func start(at now: Duration) { (isRunning, startedAt, retryAt) = (true, now, nil) }

    /// Records the end of a cycle. Failures are retried after 1, 2, 4, 8 and then every 15 seconds.
    public mutating func end(_ outcome: Outcome, at now: Duration) {
        (isRunning, isBulk) = (false, outcome == .deferred)
        failures = outcome == .failed ? min(failures + 1, 5) : 0
        switch outcome {
        case .completed: retryAt = nil
        case .failed: retryAt = now + .seconds(min(1 << (failures - 1), 15))
        case .interrupted, .deferred: retryAt = now + .milliseconds(500)
        }
    }

    /// Whether another cycle can take a bulk slot.
    public static func hasBulkSlot(among all: some Sequence<Self>) -> Bool { all.count { $0.isRunning && $0.isBulk } < bulkSlots }

    /// Selects the cycles to start, the most overdue first.
    public static func due<ID: Comparable>(among all: [ID: Self], at now: Duration) -> [ID] {
        let running = all.values.filter(\.isRunning)
        var bulk = running.count(where: \.isBulk)
        var short = running.count { !$0.isBulk && now - ($0.startedAt ?? now) < shortCycle }
        var selected: [ID] = []
        let waiting = all.filter { !$0.value.isRunning && $0.value.dueAt <= now }
        for (id, schedule) in waiting.sorted(by: { ($0.value.dueAt, $0.key) < ($1.value.dueAt, $1.key) }) {
            guard running.count + selected.count < totalSlots, schedule.isBulk ? bulk < bulkSlots : short < shortSlots else { continue }
            if schedule.isBulk { bulk += 1 } else { short += 1 }
            selected.append(id)
        }
        return selected
    }
}
