import Foundation

/// The rehearsal schedules of a cluster, their results, and the rehearsal in progress.
public struct Rehearsals: Hashable, Sendable, Codable {
    /// Sorted by name.
    public var records: [RehearsalRecord] = []
    /// Only one rehearsal runs at a time, because all test copies share one node and one network.
    public var run: RehearsalRun?
    /// When the last real failover began.
    public var failoverAt: WallTime?

    public init() {}

    /// The record of a schedule.
    public subscript(name: RehearsalName) -> RehearsalRecord? {
        get { records.first { $0.schedule.name == name } }
        set {
            records.removeAll { $0.schedule.name == name }
            if let newValue { records.insert(newValue, at: records.count { $0.schedule.name < name }) }
        }
    }
}

/// A schedule with its last result.
public struct RehearsalRecord: Hashable, Sendable, Codable {
    /// A rehearsal that ended without a result.
    public struct Abort: Hashable, Sendable, Codable {
        public var at: WallTime
        public var reason: String
        /// Whether the cluster repeats a scheduled rehearsal.
        public var retries: Bool

        public init(at: WallTime, reason: String, retries: Bool) { (self.at, self.reason, self.retries) = (at, reason, retries) }
    }

    public var schedule: RehearsalSchedule
    /// When the schedule was created or changed.
    public var changedAt: WallTime
    /// The last rehearsal that passed or failed.
    public var result: RehearsalResult?
    /// When ``result`` was recorded.
    public var completedAt: WallTime?
    /// Set if the last rehearsal was canceled or interrupted.
    public var abort: Abort?
    /// Whether the cluster warns about a missing result.
    public var isOverdue = false

    public init(schedule: RehearsalSchedule, changedAt: WallTime) { (self.schedule, self.changedAt) = (schedule, changedAt) }
}

/// The rehearsal in progress.
public struct RehearsalRun: Hashable, Sendable, Codable {
    public var id: UUID
    public var name: RehearsalName
    public var phase = RehearsalPhase.queued

    public init(id: UUID, name: RehearsalName) { (self.id, self.name) = (id, name) }
}

/// The phases of a rehearsal, in order. The log accepts its test copies only while it is running.
public enum RehearsalPhase: String, Hashable, Sendable, Codable, CaseIterable {
    case queued, running, cleanup
}

/// A change of ``Rehearsals``. Cases and labels are stored in the log: add, never rename.
public enum RehearsalChange: Hashable, Sendable, Codable {
    /// Creates or replaces a schedule.
    case set(schedule: RehearsalSchedule)
    /// Removes a schedule, and cancels its rehearsal.
    case remove(name: RehearsalName)
    /// Requests a rehearsal.
    case queue(name: RehearsalName, id: UUID)
    /// The leader takes the queued rehearsal.
    case start(id: UUID)
    /// Records a result. Ignored if the rehearsal has ended.
    case complete(result: RehearsalResult)
    /// Ends a rehearsal without a result. Ignored if it has ended.
    case abort(id: UUID, reason: String, retries: Bool)
    /// Ends the cleanup. Rejected while a copy exists.
    case close(id: UUID)
    /// Raises the warning about a missing result.
    case markOverdue(name: RehearsalName)
    /// A real failover cancels the current rehearsal, and postpones scheduled ones.
    case yieldToFailover(reason: String)
}
