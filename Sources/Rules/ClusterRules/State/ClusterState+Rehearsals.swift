import ClusterModel
import Foundation

/// Scheduled rehearsals (decision 0075).
extension ClusterState {
    private static let maxRehearsals = 32

    /// The test copies that rehearsals have created, in start order.
    public var rehearsalCopies: [ClusterMachine] {
        guard machines.values.contains(where: { $0.replication?.rehearsal != nil }) else { return [] }
        return StartDependencies(in: self).startOrder.compactMap { machines[$0] }.filter { $0.replication?.rehearsal != nil }
    }

    /// Whether the rehearsal with this ID may create and start copies.
    public func isRehearsalRunning(_ id: UUID) -> Bool { rehearsals?.run?.id == id && rehearsals?.run?.phase == .running }

    /// Why no rehearsal can start now; nil if one can.
    public var rehearsalObstacle: String? {
        if let run = rehearsals?.run {
            return run.phase == .cleanup
                ? "Rehearsal \(run.name) is still removing its test copies. Their nodes must be up. See: apus vm list"
                : "Rehearsal \(run.name) is in progress. Wait for it, or cancel its task. See: apus tasks"
        }
        // All test copies share one network, so a rehearsal could change the data in an administrator's test.
        return machines.values.filter { $0.replication?.role == .test }.map(\.name).min().map {
            "A rehearsal cannot start while the test copy \($0) exists. Remove it with: apus replica test \($0) --stop"
        }
    }

    mutating func changeRehearsals(_ change: RehearsalChange, at place: CommandPlace) throws(CommandRejection) {
        switch change {
        case .set(let schedule): try setRehearsal(schedule, at: place)
        case .remove(let name):
            try requireRehearsal(name)
            if rehearsals?.run?.name == name { rehearsals?.run?.phase = .cleanup }
            rehearsals?[name] = nil
            recordEvent(.rehearsalRemoved, with: ["rehearsal": name.rawValue], at: place)
        case .queue(let name, let id):
            try requireRehearsal(name)
            if let obstacle = rehearsalObstacle { throw .invalidSetting(obstacle) }
            rehearsals?.run = RehearsalRun(id: id, name: name)
            recordEvent(.rehearsalStarted, with: ["rehearsal": name.rawValue], at: place)
        case .start(let id):
            guard let run = rehearsals?.run, run.id == id, run.phase == .queued else {
                throw .invalidSetting("The rehearsal is not queued.")
            }
            rehearsals?.run?.phase = .running
        case .complete(let result): completeRehearsal(result, at: place)
        case .abort(let id, let reason, let retries):
            if rehearsals?.run?.id == id { abortRehearsal(reason, retries: retries, at: place) }
        case .close(let id):
            guard let run = rehearsals?.run, run.id == id, run.phase == .cleanup else { return }
            guard rehearsalCopies.isEmpty else { throw .invalidSetting("Rehearsal \(run.name) still has test copies.") }
            rehearsals?.run = nil
        case .markOverdue(let name):
            guard rehearsals?[name]?.isOverdue == false else { return }
            rehearsals?[name]?.isOverdue = true
            recordEvent(.rehearsalOverdue, .warning, with: ["rehearsal": name.rawValue], at: place)
        case .yieldToFailover(let reason):
            rehearsals?.failoverAt = place.time
            abortRehearsal(reason, retries: false, at: place)
        }
    }

    /// Keeps a renamed replica in the schedules that name it.
    mutating func renameInRehearsals(_ old: VMName, to new: VMName) {
        for (index, record) in (rehearsals?.records ?? []).enumerated() {
            rehearsals?.records[index].schedule.vms.names = record.schedule.vms.names?.map { $0 == old ? new : $0 }
        }
    }

    private func requireRehearsal(_ name: RehearsalName) throws(CommandRejection) {
        guard rehearsals?[name] != nil else { throw .invalidSetting("There is no rehearsal \(name). See: apus replica rehearsal list") }
    }

    private mutating func setRehearsal(_ schedule: RehearsalSchedule, at place: CommandPlace) throws(CommandRejection) {
        if let problem = schedule.problem { throw .invalidSetting(problem) }
        var all = rehearsals ?? Rehearsals()
        guard all[schedule.name]?.schedule != schedule else { return }
        var record = all[schedule.name] ?? RehearsalRecord(schedule: schedule, changedAt: place.time)
        if record.schedule.vms != schedule.vms {
            if let run = all.run, run.name == schedule.name, run.phase == .running {
                throw .invalidSetting("Rehearsal \(run.name) is in progress. To change its VMs, wait for it or cancel its task.")
            }
            // A success does not apply to other VMs. A failure stays until the next success.
            if record.result?.problem == nil { (record.result, record.completedAt) = (nil, nil) }
        }
        (record.schedule, record.changedAt) = (schedule, place.time)
        all[schedule.name] = record
        guard all.records.count <= Self.maxRehearsals else {
            throw .invalidSetting("A cluster can have at most \(Self.maxRehearsals) rehearsal schedules. Remove one first.")
        }
        rehearsals = all
        recordEvent(.rehearsalScheduled, with: ["rehearsal": schedule.name.rawValue], at: place)
    }

    private mutating func completeRehearsal(_ result: RehearsalResult, at place: CommandPlace) {
        guard isRehearsalRunning(result.id), let name = rehearsals?.run?.name, var record = rehearsals?[name] else { return }
        (record.result, record.completedAt, record.abort, record.isOverdue) = (result, place.time, nil, false)
        rehearsals?[name] = record
        rehearsals?.run?.phase = .cleanup
        let hasPassed = result.problem == nil
        recordEvent(
            hasPassed ? .rehearsalPassed : .rehearsalFailed, hasPassed ? .information : .warning,
            with: ["rehearsal": name.rawValue, "seconds": result.recoverySeconds.map { String($0) }], reason: result.problem, at: place)
    }

    private mutating func abortRehearsal(_ reason: String, retries: Bool, at place: CommandPlace) {
        guard let run = rehearsals?.run, run.phase != .cleanup else { return }
        rehearsals?[run.name]?.abort = RehearsalRecord.Abort(at: place.time, reason: reason, retries: retries)
        rehearsals?.run?.phase = .cleanup
        recordEvent(.rehearsalAborted, with: ["rehearsal": run.name.rawValue], reason: reason, at: place)
    }
}
