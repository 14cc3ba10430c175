import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import SourceHosts
import VMRuntime

/// Runs the steps that ``ImportLife`` selects for one import, and retries those that fail.
actor ImportRunner: NodeComponent {
    /// What all imports of a node share.
    struct Tools: Sendable {
        let machines: MachineService
        let store: ImportStore
        let planner: ImportPlanner
        let slots = CopySlots()
    }

    nonisolated let tools: Tools
    nonisolated let id: UUID
    nonisolated let name: VMName
    nonisolated let target: ImportTarget
    nonisolated let job: Job
    private(set) var record: ImportRecord
    /// The error of the last step.
    var problem: String?
    var syncedAt: Date?
    /// The delay that the last pass asks for.
    var syncInterval = Duration.zero
    var poweredOffAt: ContinuousClock.Instant?
    /// Whether the cutover was delayed by a service restart or a loss of quorum, so that it can expire.
    var isCutoverResumed: Bool
    private let recordChanges = Broadcast()
    private var failures = 0
    private var isStarted = false
    private var attempt: Task<Bool, any Error>?

    init(_ record: ImportRecord, tools: Tools) {
        self.record = record
        self.tools = tools
        id = record.id
        name = record.name
        isCutoverResumed = record.life.phase == .cuttingOver
        target = ImportTarget(record.creation, importID: record.id, machines: tools.machines)
        job = Job(
            .vmImport, id: record.id, subject: record.name.rawValue, title: "Importing \(record.name)",
            operation: Endpoints.startImport.description)
        job.update { ($0.requestedBy, $0.startedAt) = (record.user, record.startedAt) }
    }

    nonisolated var environment: NodeEnvironment { tools.machines.environment }

    var status: ImportStatus {
        get async {
            let task = await job.status()
            var status = ImportStatus(
                name: name, node: node, source: record.request.source, isWarm: record.life.kind == .warm, startedAt: record.startedAt)
            (status.phase, status.endedAt) = (record.life.phase, record.endedAt)
            (status.syncedAt, status.cutoverSeconds) = (syncedAt, record.cutoverSeconds)
            if !status.phase.isFinal { status.task = task }
            // A retry that transfers data has overcome the error.
            let current: String? = status.phase.isFinal || (task.completedBytes ?? 0) > 0 ? nil : problem
            let problems = [record.life.failure, current].compactMap(\.self) + record.warnings
            status.problem = problems.isEmpty ? nil : problems.joined(separator: " ")
            return status
        }
    }

    /// Stores a change before it takes effect.
    func update(_ change: (inout ImportRecord) -> Void) throws(APIError) {
        var new = record
        change(&new)
        guard new != record else { return }
        let hasNewPhase = new.life.phase != record.life.phase
        if hasNewPhase, new.life.phase.isFinal { new.endedAt = Date() }
        do { try tools.store.save(new) } catch { throw translate(error, while: "Saving the import of \(name)") }
        record = new
        recordChanges.signal()
        guard hasNewPhase else { return }
        (failures, problem) = (0, nil)
        recordPhaseEvent()
    }

    private func recordPhaseEvent() {
        let text: String
        switch record.life.phase {
        case .copying, .finishing, .canceling: return
        case .ready: text = record.life.failure == nil ? "is ready for the cutover" : "continues to synchronize"
        case .cuttingOver: text = "is being cut over by \(requester)"
        case .completed: text = "is complete"
        case .canceled: text = "was canceled"
        case .failed: text = "has failed"
        case .rolledBack: text = "was rolled back by \(requester)"
        }
        let details = [record.life.failure].compactMap(\.self) + record.warnings
        recordEvent(name, (["The import of \(name) \(text)."] + details).joined(separator: " "), details.isEmpty ? nil : .warning)
    }

    // MARK: Execution

    /// Starts the job, unless the import has ended.
    func start() {
        guard !isStarted, !record.life.phase.isFinal else { return }
        isStarted = true
        job.onCancel { () async throws(APIError) in try await self.cancel(force: false) }
        jobs.start(job) { [user = record.user] in
            try await Requester.$name.withValue(user) { try await self.run() }
            return NoContent()
        }
    }

    /// Makes the job remove the VM and restore the source.
    func cancel(force: Bool) throws(APIError) {
        guard record.life.isCancelable else {
            throw error(.refused, "The import of \(name) is \(record.life.phase.rawValue) and cannot be canceled.")
        }
        let isNew = record.life.phase != .canceling
        try update { record in
            if isNew { (record.life.phase, record.life.failure) = (.canceling, nil) }
            if force { record.isForced = true }
        }
        if isNew { attempt?.cancel() }
    }

    private func run() async throws {
        defer { tools.slots.release(id) }
        while !record.life.phase.isFinal {
            try Task.checkCancellation()
            var delay = Duration.seconds(1)
            do { delay = try await runNextStep() } catch {
                problem = error.message
                // These errors have no attempt limit, and quorum can return hours later.
                if record.life.phase == .cuttingOver { isCutoverResumed = true }
            }
            if record.life.phase != .copying || delay > .zero { tools.slots.release(id) }
            // A request that changes the import ends the delay.
            if delay > .zero { await recordChanges.wait(within: delay) { [before = record] in record != before } }
        }
        if record.life.phase == .canceled {
            job.markCanceled()
            throw error(.refused, "The import of \(name) was canceled.")
        }
        if let failure = record.life.failure { throw error(.failed, failure) }
    }

    /// - Returns: The delay until the next step.
    private func runNextStep() async throws(APIError) -> Duration {
        let condition = try await target.condition()
        guard let step = record.life.step(with: condition) else { return .zero }
        if failures == 0 { problem = nil }
        let phase = record.life.phase
        let task = Task { try await self.perform(step) }
        attempt = task
        let result = await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
        attempt = nil
        switch result {
        case .success(let isExact):
            (failures, problem) = (0, nil)
            try update { $0.life.complete(step, isExact: isExact) }
            guard step == .sync, [.copying, .ready].contains(record.life.phase) else { return .zero }
            job.report(JobProgress(step: record.life.kind == .warm ? "Ready for the cutover" : "Waiting for the source VM to shut down"))
            return syncInterval
        case .failure(let cause):
            if Task.isCancelled || record.life.phase != phase { return .zero }
            return try handle(cause, of: step)
        }
    }

    private func handle(_ cause: any Error, of step: ImportLife.Step) throws(APIError) -> Duration {
        let reason = "\(cause)"
        failures += 1
        logger.warning("a step of an import failed", metadata: ["vm": "\(name)", "step": "\(step)", "error": "\(reason)"])
        let isObsolete = cause is SourceChanged || cause is CutoverExpired
        let isFinal = isObsolete || (cause as? SourceError)?.kind == .shutdownTimeout || (step == .release && record.isForced)
        let limit = isFinal ? 1 : record.life.attemptLimit(of: step, isTransient: isTransient(cause, in: step))
        if let limit, failures >= limit {
            (failures, problem) = (0, nil)
            try update { record in
                if step == .finish || step == .release { record.warnings.append("The source host was not cleaned up. \(reason)") }
                record.life.giveUp(step, because: reason)
            }
            return .zero
        }
        problem = reason
        if failures == 5 { recordCondition(name, "The import of \(name) is interrupted and will be retried. \(reason)") }
        job.report(JobProgress(step: "Waiting to retry"))
        return ImportLife.retryDelay(after: failures)
    }

    /// An administrator can repair the login or the storage without losing the copied data.
    private func isTransient(_ cause: any Error, in step: ImportLife.Step) -> Bool {
        if let cause = cause as? SourceError { return cause.isTransient || cause.kind == .authentication || cause.kind == .hostKey }
        guard step == .create, gate.mayStart, let cause = cause as? APIError else { return true }
        return [.busy, .unreachable, .timeout].contains(cause.code)
    }
}
