import ClusterModel

/// Turns a condition that a loop observes again and again into one event (decision 0095).
///
/// A condition lasts until it has not been observed for the quiet period, so one that flaps or alternates with another is not reported
/// again. Times come from a monotonic clock.
public struct ConditionFilter: Sendable {
    /// What a loop has observed.
    public struct Condition: Hashable, Sendable {
        private let subject: String
        private let detail: ConditionKey

        /// - Parameters:
        ///   - subject: Compared exactly, because names can be numbers.
        ///   - detail: Compared by its ``ConditionKey``.
        public init(_ subject: String, detail: String?) { (self.subject, self.detail) = (subject, ConditionKey(detail ?? "")) }
    }

    /// After one of these events, the conditions of a node are new: they belong to another failure or another drain.
    private static let nodeChanges: Set<ClusterEvent.Kind> = [.nodeUp, .nodeLost, .nodeFenced, .nodeDraining, .nodePaused, .nodeResumed]

    private let quietPeriod: Duration
    private var reported: [Condition: (seenAt: Duration, lastEventID: UInt64)] = [:]
    private var takeoverEnd = Duration.zero
    private var nextCleanup = Duration.zero

    /// Creates a filter that has reported nothing.
    public init(quietPeriod: Duration = .seconds(600)) { self.quietPeriod = quietPeriod }

    /// Notes that another leader or node service was responsible until now. For one quiet period, its events count as this filter's.
    public mutating func beginTakeover(at now: Duration) { takeoverEnd = now + quietPeriod }

    /// Notes an observation, and returns whether the condition still needs its event. Call ``markReported(_:at:)`` once it has one.
    public mutating func isNew(_ condition: Condition, at now: Duration) -> Bool {
        if now >= nextCleanup {
            reported = reported.filter { now - $0.value.seenAt < quietPeriod }
            nextCleanup = now + quietPeriod
        }
        guard let entry = reported[condition], now - entry.seenAt < quietPeriod else { return true }
        reported[condition]?.seenAt = now
        return false
    }

    /// Records that a condition has its event.
    public mutating func markReported(_ condition: Condition, at now: Duration) { reported[condition] = (now, 0) }

    /// Like ``isNew(_:at:)``, for a note whose sentence is the subject and whose cause is the detail. It also consults the event log.
    ///
    /// - Parameter scope: Identifies the operation that the condition belongs to, if the node's events do not.
    public mutating func isNew(_ note: EventNote, scope: String = "", in state: ClusterState, at now: Duration) -> Bool {
        let condition = Condition(scope + note.sentence, detail: note.cause)
        let change = note.node.flatMap { node in state.history.last { $0.node == node && Self.nodeChanges.contains($0.kind) } }?.id ?? 0
        if !isNew(condition, at: now), let entry = reported[condition], change <= entry.lastEventID { return false }
        guard now < takeoverEnd, scope.isEmpty,
            state.history.contains(where: { $0.id > change && $0.sentence == note.sentence && ConditionKey.matches($0.cause, note.cause) })
        else { return true }
        markReported(note, in: state, at: now)
        return false
    }

    /// Records that the condition of a note has its event. `state` is the configuration in which it was observed.
    public mutating func markReported(_ note: EventNote, scope: String = "", in state: ClusterState, at now: Duration) {
        reported[Condition(scope + note.sentence, detail: note.cause)] = (now, state.lastEventID)
    }
}
