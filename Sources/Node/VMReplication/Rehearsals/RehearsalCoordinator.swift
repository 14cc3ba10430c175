import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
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
                group.addTask { for await _ in ticks(every: .seconds(60), clock: clock) { await markOverdue() } }
                group.addTask { for await _ in ticks(every: .seconds(1), clock: clock) { await performNextAction() } }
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
        case .cleanUp: await cleanUp(state)
        }
    }

    private func cleanUp(_ state: ClusterState) async {
        if await !SiteFailover(service: service, runtime: runtime).removeRehearsalCopies(in: state) {
            _ = await clock.sleep(for: .seconds(10))
        } else if let run = state.rehearsals?.run {
            await submit(.close(id: run.id))
        }
    }

    /// The work runs outside its job, because a test failover refuses the cancellation of its job once it copies the last VMs.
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
        let (outcomes, continuation) = AsyncStream.makeStream(of: Result<NoContent, APIError>.self)
        jobs.start(job) {
            for await outcome in outcomes { return try outcome.get() }
            throw CancellationError()
        }
        let runner = RehearsalRunner(job: job, service: service, runtime: runtime)
        let outcome: Result<NoContent, APIError> = await withDiscardingTaskGroup { group in
            group.addTask {
                let result = await runner.run(schedule.vms)
                guard !Task.isCancelled else { return }
                await poll(within: nil, every: .seconds(1), clock: clock) { await submit(.complete(result: result)) }
            }
            defer { group.cancelAll() }
            return await awaitEnd(of: run, job)
        }
        job.report(JobProgress(step: "Removing the copies"))
        if let state = await log.stateToLead(), state.rehearsals?.run?.phase == .cleanup { await cleanUp(state) }
        continuation.yield(outcome)
    }

    /// Waits until the log ends the rehearsal, or this node is no longer the leader.
    private func awaitEnd(of run: RehearsalRun, _ job: Job) async -> Result<NoContent, APIError> {
        var state: ClusterState?
        let hasEnded = await poll(within: nil, every: .milliseconds(250), clock: clock) {
            state = await log.stateToLead()
            return state?.isRehearsalRunning(run.id) != true
        }
        guard hasEnded, let state else { return .failure(error(.failed, Self.interruption)) }
        let record = state.rehearsals?[run.name]
        guard let result = record?.result, result.id == run.id else {
            job.markCanceled()
            return .failure(error(.refused, record?.abort?.reason ?? "Rehearsal \(run.name) was removed."))
        }
        return result.problem.map { .failure(error(.failed, $0)) } ?? .success(NoContent())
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
