import ClusterModel

/// The next action of a leader that is not performing a rehearsal. It follows from the configuration, so a new leader continues the work.
public enum RehearsalAction: Hashable, Sendable {
    /// The schedule is due.
    case queue(RehearsalName)
    case perform(RehearsalRun)
    /// Another leader, or a previous node service, has left this rehearsal unfinished.
    case abort(RehearsalRun)
    /// Remove ``ClusterState/rehearsalCopies``.
    case cleanUp

    /// How long scheduled rehearsals wait after the start of a real failover.
    private static let failoverDelayMilliseconds: Int64 = 6 * 3_600_000
    /// How long an interrupted rehearsal waits before it is repeated.
    private static let retryDelayMilliseconds: Int64 = 3_600_000

    /// Returns nil if there is nothing to do. A start time that the cluster has missed causes one late rehearsal.
    public static func next(in state: ClusterState, at now: WallTime, _ offset: (RehearsalSchedule) -> ClockOffset) -> RehearsalAction? {
        guard let rehearsals = state.rehearsals else { return nil }
        if let run = rehearsals.run { return run.phase == .queued ? .perform(run) : run.phase == .running ? .abort(run) : .cleanUp }
        // A restored configuration can have copies without their rehearsal.
        guard state.rehearsalObstacle == nil else { return state.rehearsalCopies.isEmpty ? nil : .cleanUp }
        let starts = rehearsals.records.map { (name: $0.schedule.name, at: nextStart(of: $0, in: state, at: now, offset($0.schedule))) }
        return starts.filter { $0.at <= now }.min { $0.at < $1.at }.map { .queue($0.name) }
    }

    /// The earliest start of the next scheduled rehearsal. It is in the past while the rehearsal waits for another test.
    public static func nextStart(
        of record: RehearsalRecord, in state: ClusterState, at now: WallTime, _ offset: @escaping ClockOffset
    ) -> WallTime {
        func delayed(_ time: WallTime?, by delay: Int64) -> Int64 {
            time.flatMap { $0.isAhead(of: now) ? nil : $0.rawValue + delay } ?? .min
        }
        let retries = record.abort?.retries == true
        let due = record.due(skippingUntil: retries ? nil : record.abort?.at, at: now, offset)
        let retry = delayed(retries ? record.abort?.at : nil, by: retryDelayMilliseconds)
        return WallTime(milliseconds: max(due.rawValue, retry, delayed(state.rehearsals?.failoverAt, by: failoverDelayMilliseconds)))
    }
}

extension RehearsalRecord {
    /// Whether a scheduled rehearsal has no result a day after its start time.
    public func isResultLate(at now: WallTime, _ offset: @escaping ClockOffset) -> Bool {
        now.rawValue - due(skippingUntil: nil, at: now, offset).rawValue > DailyTime.day
    }

    /// The first scheduled time without a result. Times from a clock that was ahead are ignored, so they cannot suspend the schedule.
    fileprivate func due(skippingUntil canceledAt: WallTime?, at now: WallTime, _ offset: @escaping ClockOffset) -> WallTime {
        let times: [WallTime?] = [changedAt, completedAt, canceledAt]
        guard let last = times.compactMap(\.self).filter({ !$0.isAhead(of: now) }).max() else { return now }
        return DailyTime(minute: schedule.minute).next(after: last, on: schedule.weekday, offset)
    }
}
