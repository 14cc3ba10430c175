import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext

/// Handles the requests of `apus replica rehearsal`. They only change the log, which ``RehearsalCoordinator`` follows.
extension ReplicationService {
    static let rehearsalRoutes: [Route<ReplicationService>] = [
        Route(Endpoints.rehearsals) { service, _ in try await service.rehearsals() },
        Route(Endpoints.setRehearsal) { try await $0.setRehearsal($1.body, expecting: $1.revision) },
        Route(Endpoints.removeRehearsal) { try await $0.removeRehearsal($1.name()) },
        Route(Endpoints.runRehearsal) { try await $0.runRehearsal($1.name()) },
    ]

    private func rehearsals() async throws(APIError) -> [RehearsalStatus] {
        let state = try await memberView().state
        let (now, obstacle) = (WallTime(Date()), state.rehearsalObstacle)
        return (state.rehearsals?.records ?? []).map { record in
            var status = RehearsalStatus(record, run: state.rehearsals?.run)
            let next = RehearsalAction.nextStart(of: record, in: state, at: now, record.schedule.clockOffset)
            if status.phase == nil { (status.nextAt, status.waitReason) = (next.date, next <= now ? obstacle : nil) }
            return status
        }
    }

    private func rehearsal(_ name: RehearsalName) async throws(APIError) -> RehearsalStatus {
        guard let status = try await rehearsals().first(where: { $0.schedule.name == name }) else {
            throw error(.notFound, "There is no rehearsal \(name). See: apus replica rehearsal list")
        }
        return status
    }

    private func setRehearsal(_ request: RehearsalSchedule, expecting revision: Revision?) async throws(APIError) -> RehearsalStatus {
        var schedule = request
        if schedule.timeZone.isEmpty { schedule.timeZone = TimeZone.current.identifier }
        if let problem = schedule.problem { throw error(.invalid, problem) }
        guard TimeZone(identifier: schedule.timeZone) != nil else {
            throw error(.invalid, "\"\(schedule.timeZone)\" is not a valid time zone. Use a name such as Europe/Berlin.")
        }
        try await requireQuorum(to: "schedule a rehearsal")
        // Rejects a mistyped name or tag, and a schedule at the site that has no replicas.
        if try await memberView().state.rehearsals?[schedule.name]?.schedule.vms != schedule.vms {
            _ = try await SiteFailover(service: machines, runtime: runtime).select(SiteFailoverRequest(vms: schedule.vms), role: .replica)
        }
        try await change(
            [.changeRehearsals(change: .set(schedule: schedule))], if: SettingsKey.rehearsal(name: schedule.name).expecting(revision))
        return try await rehearsal(schedule.name)
    }

    private func removeRehearsal(_ name: RehearsalName) async throws(APIError) {
        try await requireQuorum(to: "remove a rehearsal")
        _ = try await rehearsal(name)
        try await change(.changeRehearsals(change: .remove(name: name)))
    }

    private func runRehearsal(_ name: RehearsalName) async throws(APIError) -> RehearsalStatus {
        try await requireQuorum(to: "start a rehearsal")
        var status = try await rehearsal(name)
        let id = UUID()
        try await change(.changeRehearsals(change: .queue(name: name, id: id)))
        (status.task, status.phase, status.nextAt) = (id, .queued, nil)
        return status
    }
}
