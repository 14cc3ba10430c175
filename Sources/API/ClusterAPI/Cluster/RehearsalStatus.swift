import ClusterModel
import Foundation

/// A rehearsal schedule with its last result.
public struct RehearsalStatus: Hashable, Described {
    public var schedule: RehearsalSchedule
    public var revision: Revision
    public var verdict: RehearsalVerdict
    /// Last rehearsal that passed or failed.
    public var result: RehearsalResult?
    /// Time of the result.
    public var completedAt: Date?
    /// Earliest start of the next rehearsal. Absent while one is in progress.
    public var nextAt: Date?
    /// Task ID of the rehearsal in progress.
    public var task: UUID?
    public var phase: RehearsalPhase?
    /// Why the last rehearsal ended without a result.
    public var abortReason: String?
    /// Why a rehearsal that is due cannot start.
    public var waitReason: String?

    /// Creates the status without ``nextAt`` and ``waitReason``, which depend on the time.
    public init(_ record: RehearsalRecord, run: RehearsalRun?) {
        (schedule, revision) = (record.schedule, Revision(of: record.schedule))
        verdict = record.result?.problem != nil ? .failed : record.isOverdue ? .overdue : record.result == nil ? .pending : .passed
        (result, completedAt, abortReason) = (record.result, record.completedAt?.date, record.abort?.reason)
        if let run, run.name == schedule.name { (task, phase) = (run.id, run.phase) }
    }
}

/// The state of a rehearsal schedule. It is `pending` until the first result.
public enum RehearsalVerdict: String, Hashable, CaseIterable, Described {
    case pending, passed, failed, overdue
}
