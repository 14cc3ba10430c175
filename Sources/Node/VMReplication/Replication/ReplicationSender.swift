import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import VMRuntime

/// Runs the replication cycles of the primaries that this node owns, as ``ReplicationSchedule`` selects them.
actor ReplicationSender {
    private struct Job {
        var name: VMName
        var replication: ReplicationState
        var schedule: ReplicationSchedule
        var freezes: FreezeSchedule
        let meter = ReplicationMeter()
        var task: Task<Void, Never>?
        /// Whether a planned move runs the cycles, or the replica is being encrypted.
        var isExclusive = false
        /// Whether the job only waits for its last cycle to end, and is then removed or replaced.
        var isObsolete = false
        var requests: [UUID: Request] = [:]
        var cycleStartedAt = Duration.zero
        /// The entry of a long cycle in the task list. It also covers the retries of that cycle.
        var listed: BackgroundJob?
    }

    /// A caller of ``replicateNow(_:freezes:)``.
    private struct Request {
        let freezes: Bool
        let time = ContinuousClock.now
        let reply = Inbox<Result<CompletedCycle, APIError>>()
    }

    /// Set while ``run(with:)`` runs.
    private var tools: MachineTools?
    private var jobs: [UUID: Job] = [:]
    /// The tasks that remove the bitmaps of VMs that are no longer replicated.
    private var cleanups: [UUID: Task<Void, Never>] = [:]
    private let origin = ContinuousClock.now
    private var now: Duration { origin.duration(to: .now) }

    /// Replicates until the task is canceled.
    func run(with tools: MachineTools) async {
        self.tools = tools
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            // The rounds are more frequent while this node replicates a VM.
            for await _ in ticks(every: .milliseconds(250), startsNow: true) {
                await refresh()
                startDueCycles()
                listLongCycles(in: tools.environment.jobs)
                if jobs.isEmpty { break }
            }
        }
        self.tools = nil
        let tasks = jobs.values.compactMap(\.task) + cleanups.values
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
        for request in jobs.values.flatMap(\.requests.values) { request.reply.finish() }
    }

    /// Returns nil unless this node replicates the VM.
    func progress(of vm: UUID) -> ReplicationProgress? { jobs[vm]?.meter.progress }

    /// Returns when the other site has a recovery point that was captured after this call. The caller sets the deadline.
    ///
    /// - Parameter freezes: Whether to freeze the guest. The call then fails if the point is only crash-consistent.
    @discardableResult
    func replicateNow(_ vm: UUID, freezes: Bool) async throws(APIError) -> CompletedCycle {
        let (id, request) = (UUID(), Request(freezes: freezes))
        let controller = try await controller(of: vm)
        try await controller.requireQuorum(to: "replicate a VM")
        await refresh()
        let name = try availableJob(vm).name
        if let meter = jobs[vm]?.meter { ClusterAPI.Job.current?.observe { meter.jobProgress } }
        jobs[vm]?.requests[id] = request
        defer { jobs[vm]?.requests[id] = nil }
        startDueCycles()
        for await result in request.reply {
            let cycle = try result.get()
            guard freezes, cycle.freeze != .held else { return cycle }
            let reason = if case .failed(let reason) = cycle.freeze { reason } else { "The VM is not running." }
            throw controller.error(.failed, "\(name) was replicated, but the recovery point is only crash-consistent. \(reason)")
        }
        throw controller.error(.timeout, "The replication of \(name) has not completed yet. See: apus replica list")
    }

    /// Suspends the scheduled cycles of a VM, and lets `body` run cycles over one connection.
    ///
    /// These cycles do not take the operation lock. The caller must exclude other operations on the VM.
    ///
    /// - Parameter node: The node of the other site that must own the replica; nil for any.
    nonisolated func withExclusiveCycles<Value: Sendable>(
        _ vm: UUID, node: NodeName?, _ body: @escaping @Sendable (ReplicationCycles) async throws -> Value
    ) async throws -> Value {
        let controller = try await controller(of: vm)
        return try await withoutCycles(vm) { meter in
            try await ReplicationCycles.with(ReplicatedVM(controller, takesLock: false), node: node, meter: meter, body)
        }
    }

    /// Suspends the scheduled cycles of a VM while `body` runs.
    nonisolated func withoutCycles<Value: Sendable>(
        _ vm: UUID, _ body: @Sendable (ReplicationMeter) async throws -> Value
    ) async throws -> Value {
        let meter = try await beginExclusive(vm)
        let result = await Result { () async throws in try await body(meter) }
        await endExclusive(vm)
        return try result.get()
    }

    /// Declares that the disks of a VM equal a recovery point, so that its first cycle needs no comparison.
    ///
    /// The VM must have a QEMU that has not run yet, or be a stopped primary.
    func beginTracking(_ vm: UUID, base: UUID) async throws { try await Baselines.begin(controller(of: vm), at: base) }

    private func controller(of vm: UUID) async throws(APIError) -> any SiteHandle {
        guard let tools, let name = await tools.environment.registry.state?.machine(withID: vm)?.name,
            let controller = tools.handle(of: name)
        else { throw Self.notReplicated }
        return controller
    }

    private static let notReplicated = APIError(
        .refused, "This node does not replicate the VM. It may have moved, or its replication was removed. See: apus replica list")

    private func availableJob(_ vm: UUID) throws(APIError) -> Job {
        guard let job = jobs[vm] else { throw Self.notReplicated }
        guard !job.isExclusive else {
            throw APIError(.refused, "\(job.name) is moving to the other site, or its replica is being encrypted. Try again later.")
        }
        return job
    }

    private func beginExclusive(_ vm: UUID) async throws(APIError) -> ReplicationMeter {
        await refresh()
        let job = try availableJob(vm)
        jobs[vm]?.isExclusive = true
        jobs[vm]?.listed.take()?.abandon("A site move or the encryption of \(job.name) has interrupted the transfer.")
        for task in [job.task, cleanups[vm]] {
            task?.cancel()
            await task?.value
        }
        return job.meter
    }

    private func endExclusive(_ vm: UUID) { jobs[vm]?.isExclusive = false }

    // MARK: Scheduled cycles

    /// Follows the cluster configuration.
    private func refresh() async {
        guard let tools, let state = await tools.environment.registry.state, state.sites != nil || !jobs.isEmpty else { return }
        let own = tools.environment.registry.nodeID
        var obsolete = Set(jobs.keys)
        for entry in state.machines.values where entry.owner == own && !entry.machine.isIncomplete {
            guard let replication = entry.replication, replication.role == .primary else { continue }
            let (id, interval) = (entry.machine.definition.id, Duration.seconds(replication.settings.intervalSeconds))
            func newJob() -> Job {
                Job(
                    name: entry.name, replication: replication, schedule: ReplicationSchedule(interval: interval),
                    freezes: FreezeSchedule(vm: id), requests: jobs[id]?.requests ?? [:])
            }
            var job = jobs[id] ?? newJob()
            if job.isObsolete || job.replication.site != replication.site {
                guard job.task == nil, !job.isExclusive else { continue }
                // The new job takes over the requests at once, because the VM is still replicated.
                job.listed?.abandon("The replication of \(job.name) was reconfigured, and starts again.")
                job = newJob()
            }
            if job.replication.settings.bytesPerSecond != replication.settings.bytesPerSecond { job.task?.cancel() }
            if replication.settings.isApplicationConsistent != true { job.meter.setFreezeProblem(nil) }
            (job.name, job.replication, job.schedule.interval) = (entry.name, replication, interval)
            jobs[id] = job
            obsolete.remove(id)
        }
        for (id, job) in jobs where obsolete.contains(id) {
            job.task?.cancel()
            jobs[id]?.isObsolete = true
            guard job.task == nil, !job.isExclusive else { continue }
            jobs[id] = nil
            job.listed?.abandon(Self.notReplicated.message)
            for request in job.requests.values { request.reply.put(.failure(Self.notReplicated)) }
            guard let controller = tools.handle(of: job.name), state.machines[job.name]?.replication == nil, cleanups[id] == nil else {
                continue
            }
            cleanups[id] = Task {
                await ReplicatedVM(controller, takesLock: true).endTracking()
                cleanups[id] = nil
            }
        }
    }

    private func startDueCycles() {
        guard let tools, tools.environment.gate.mayStart else { return }
        var schedules: [UUID: ReplicationSchedule] = [:]
        for (id, job) in jobs where !job.isExclusive && job.replication.settings.isTemporary != true && cleanups[id] == nil {
            if job.isObsolete { continue }
            schedules[id] = job.schedule
            schedules[id]?.isRequested = !job.requests.isEmpty
        }
        for id in ReplicationSchedule.due(among: schedules, at: now) {
            guard let job = jobs[id], let controller = tools.handle(of: job.name) else { continue }
            jobs[id]?.schedule.start(at: now)
            jobs[id]?.cycleStartedAt = now
            jobs[id]?.task = Task { await runCycle(id, of: controller, job) }
        }
    }

    /// Adds long transfers to the task list. Routine cycles would displace all other tasks, and a request has its own task.
    private func listLongCycles(in registry: JobRegistry) {
        for (id, job) in jobs where job.task != nil && job.listed == nil && job.requests.isEmpty && !job.isExclusive {
            let progress = job.meter.progress
            guard progress.fraction != nil, now - job.cycleStartedAt >= .seconds(progress.cycles == 0 ? 5 : 300) else { continue }
            let listed = BackgroundJob(
                subject: job.name.rawValue, title: "Replicating \(job.name)",
                cancelRefusal: "Scheduled replication would start again. To end it, run: apus replica remove \(job.name)", in: registry)
            listed.job.observe { [meter = job.meter] in meter.jobProgress }
            jobs[id]?.listed = listed
        }
    }

    private func runCycle(_ id: UUID, of controller: any SiteHandle, _ job: Job) async {
        let start = ContinuousClock.now
        let outcome: ReplicationSchedule.Outcome
        let isFreezeDue = job.replication.settings.isApplicationConsistent == true && job.freezes.isDue(at: Date())
        let freezes = isFreezeDue || job.requests.values.contains(where: \.freezes)
        let willFreeze: @Sendable () async -> Void = { await self.recordFreezeAttempt(id) }
        do {
            let vm = ReplicatedVM(controller, takesLock: true)
            try await vm.whenIdle(within: .seconds(2)) {}
            let cycle = try await ReplicationCycles.with(vm, node: nil, meter: job.meter) { cycles in
                try await cycles.run(isGuestStopped: false, willFreeze: freezes ? willFreeze : nil) { await self.takeBulkSlot(id) }
            }
            recordFreeze(of: cycle, for: id, logger: controller.logger)
            reply(.success(cycle), for: id, toRequestsBefore: cycle.instant)
            jobs[id]?.listed.take()?.complete()
            outcome = .completed
        } catch let interruption as CycleInterruption {
            job.meter.begin(interruption.activity)
            outcome = interruption == .noBulkSlot ? .deferred : .interrupted
        } catch _ where Task.isCancelled {
            outcome = .interrupted
        } catch {
            let failure = controller.translate(error, while: "Replicating \(job.name)")
            if job.meter.progress.problem != failure.message {
                controller.logger.warning("replication failed", metadata: ["vm": "\(job.name)", "reason": "\(failure.message)"])
            }
            job.meter.fail(failure.message)
            reply(.failure(failure), for: id, toRequestsBefore: start)
            outcome = .failed
        }
        jobs[id]?.schedule.end(outcome, at: now)
        jobs[id]?.task = nil
        startDueCycles()
    }

    private func recordFreezeAttempt(_ id: UUID) { jobs[id]?.freezes.attempt(at: Date()) }

    private func recordFreeze(of cycle: CompletedCycle, for id: UUID, logger: Logger) {
        guard let freeze = cycle.freeze, let job = jobs[id] else { return }
        // A stopped VM counts too, so that the next attempt does not always meet a guest that is still booting.
        jobs[id]?.freezes.complete(capturedAt: cycle.capturedAt)
        guard case .failed(let reason) = freeze else { return job.meter.setFreezeProblem(nil) }
        logger.warning("a recovery point is only crash-consistent", metadata: ["vm": "\(job.name)", "reason": "\(reason)"])
        job.meter.setFreezeProblem(reason)
    }

    private func takeBulkSlot(_ id: UUID) -> Bool {
        if ReplicationSchedule.hasBulkSlot(among: jobs.values.map(\.schedule)) { jobs[id]?.schedule.isBulk = true }
        return jobs[id]?.schedule.isBulk == true
    }

    private func reply(_ result: Result<CompletedCycle, APIError>, for vm: UUID, toRequestsBefore time: ContinuousClock.Instant) {
        for (id, request) in jobs[vm]?.requests ?? [:] where request.time <= time {
            if request.freezes, case .success(let cycle) = result, cycle.freeze == nil { continue }
            request.reply.put(result)
            jobs[vm]?.requests[id] = nil
        }
    }
}
