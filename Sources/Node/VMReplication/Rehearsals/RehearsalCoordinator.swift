import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import Membership
import NodeContext
import VMRuntime

/// Runs on the leader. Executes each ``RehearsalAction``, and raises the warnings about overdue rehearsals.
struct RehearsalCoordinator: SitePart {
    let log: any LeaderLog
    let service: MachineService
    let runtime: SiteRuntime

    private static let interruption = "The node that coordinated the rehearsal stopped, or was no longer the leader."

    /// Runs until it is canceled.
    func run() async {
        await Requester.$name.withValue(Requester.nobody) {
            await withDiscardingTaskGroup { group in
                group.addTask { while await clock.sleep(about: .seconds(60)) { await markOverdue() } }
                group.addTask { while await clock.sleep(about: .seconds(1)) { await performNextAction() } }
            }
        }
    }

    private func markOverdue() async {
        for record in await log.stateToLead()?.rehearsals?.records ?? [] where !record.isOverdue {
            if record.isResultLate(at: clock.wallTime, record.schedule.clockOffset) {
                await submit(.markOverdue(name: record.schedule.name))
            }
        }
    }

    private func performNextAction() async {
        guard let state = await log.stateToLead(), let action = RehearsalAction.next(in: state, at: clock.wallTime, { $0.clockOffset })
        else { return }
        switch action {
        case .queue(let name): await submit(.queue(name: name, id: UUID()))
        case .perform(let run): if await submit(.start(id: run.id)) { await perform(run) }
        case .abort(let run): await submit(.abort(id: run.id, reason: Self.interruption, retries: true))
        case .cleanUp:
            if await !SiteFailover(service: service, runtime: runtime).removeRehearsalCopies(in: state) {
                _ = await clock.sleep(for: .seconds(10))
            } else if let run = state.rehearsals?.run {
                await submit(.close(id: run.id))
            }
        }
    }

    /// The job only follows the log, and the work ends with it. Inside a job, the test failover would refuse a cancellation.
    private func perform(_ run: RehearsalRun) async {
        guard let schedule = await registry.state?.rehearsals?[run.name]?.schedule else { return }
        let job = Job(
            .background, id: run.id, subject: run.name.rawValue, title: "Running rehearsal \(run.name)",
            operation: Endpoints.runRehearsal.description)
        job.onCancel { () async throws(APIError) in
            guard await submit(.abort(id: run.id, reason: "The rehearsal was canceled by \(requester).", retries: false)) else {
                throw error(.refused, "\(node) could not record the cancellation. See: apus cluster status")
            }
        }
        jobs.start(job) { try await awaitEnd(of: run, job) }
        let runner = RehearsalRunner(job: job, service: service, runtime: runtime)
        await withDiscardingTaskGroup { group in
            group.addTask {
                let result = await runner.run(schedule.vms)
                while !Task.isCancelled, await !submit(.complete(result: result)), await clock.sleep(for: .seconds(1)) {}
            }
            await job.wait()
            group.cancelAll()
        }
    }

    private func awaitEnd(of run: RehearsalRun, _ job: Job) async throws(APIError) -> NoContent {
        while await clock.sleep(for: .milliseconds(250)), let state = await log.stateToLead() {
            if state.isRehearsalRunning(run.id) { continue }
            let record = state.rehearsals?[run.name]
            guard let result = record?.result, result.id == run.id else {
                job.markCanceled()
                throw error(.refused, record?.abort?.reason ?? "Rehearsal \(run.name) was removed.")
            }
            if let problem = result.problem { throw error(.failed, problem) }
            return NoContent()
        }
        throw error(.failed, Self.interruption)
    }

    /// Returns whether the log has applied the change.
    @discardableResult
    private func submit(_ change: RehearsalChange) async -> Bool {
        let outcome = await log.submit(.changeRehearsals(change: change))
        if outcome != .applied { logger.info("failed to update the rehearsal state", metadata: ["outcome": "\(outcome)"]) }
        return outcome == .applied
    }
}

extension RehearsalSchedule {
    /// A node that does not know the time zone uses UTC, so that the rehearsal still runs.
    var clockOffset: ClockOffset { (TimeZone(identifier: timeZone) ?? .gmt).clockOffset }
}
