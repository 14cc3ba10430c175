import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import NodeContext
import VMRuntime

/// Performs the test failover of one rehearsal, and measures when each guest responds. It does not remove the copies.
actor RehearsalRunner {
    /// Has the ID of the rehearsal.
    private let job: Job
    private let site: SiteFailover
    private var progress = RehearsalProgress()

    init(job: Job, service: MachineService, runtime: SiteRuntime) {
        self.job = job
        site = SiteFailover(service: service, runtime: runtime, rehearsal: job.id)
    }

    /// After a cancellation, the caller must discard the result.
    func run(_ vms: VMSelection) async -> RehearsalResult {
        do {
            job.report(JobProgress(step: "Copying the replicas"))
            let copyStart = site.clock.now
            let replicas = try await site.select(SiteFailoverRequest(vms: vms), role: .replica)
                .filter { vms.names != nil || $0.replication?.isStale != true }
            guard !replicas.isEmpty else { throw APIError(.refused, "The selected replicas are no longer updated. See: apus replica list") }
            let copies = try await site.createCopies(of: replicas, point: nil)
            try Task.checkCancellation()
            for (replica, copy) in zip(replicas, copies) {
                progress.add(RehearsedVM(name: replica.name, dataLossSeconds: copy.dataLossSeconds, problem: copy.problem), copy: copy.vm)
            }
            let origin = site.clock.now
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask { try await self.start(copies.filter { $0.problem == nil }, since: origin) }
                group.addTask { try await self.awaitGuests(since: origin) }
            }
            return RehearsalResult(id: job.id, vms: progress.vms, copySeconds: Int((origin - copyStart).components.seconds))
        } catch { return RehearsalResult(id: job.id, problem: site.translate(error, while: "The test failover").message) }
    }

    private func start(_ copies: [SiteFailoverResult], since origin: Duration) async throws {
        for result in try await site.startInOrder(copies) {
            progress.started(result.vm, at: site.clock.now - origin)
            if let problem = result.problem { progress.fail(result.vm, because: problem) }
        }
    }

    private func awaitGuests(since origin: Duration) async throws {
        let isComplete = try await poll(within: nil, every: .milliseconds(500), clock: site.clock) {
            let pending = progress.pending
            guard !pending.isEmpty else { return true }
            let (total, done) = (progress.vms.count, progress.vms.count - pending.count)
            job.report(JobProgress(step: "\(done) of \(total) guests checked", fraction: Double(done) / Double(total)))
            for first in stride(from: 0, to: pending.count, by: SiteFailover.concurrency) {
                try await check(Array(pending[first...].prefix(SiteFailover.concurrency)), since: origin)
            }
            return false
        }
        guard isComplete else { throw CancellationError() }
    }

    private func check(_ copies: [VMName], since origin: Duration) async throws {
        let state = try await site.currentState()
        let statuses = await copies.mapAtOnce { [site] in await ReadinessMonitor.check($0, in: state, from: site, requiresResponse: true) }
        for (name, status) in statuses {
            if let copy = state.machines[name], copy.replication?.rehearsal == job.id {
                progress.record(status, of: copy, at: site.clock.now - origin)
            } else {
                progress.fail(name, because: "The test copy \(name) was removed or renamed during the rehearsal.")
            }
        }
    }
}
