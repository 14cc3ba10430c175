import ClusterAPI
import ClusterModel
import Foundation
import MigrationRules
import Synchronization

/// The progress and the cancellation of one outgoing move.
package final class SiteMoveJob: Sendable {
    package struct State {
        package var progress = MigrationProgress(phase: .preparing)
        package var diskBytes: UInt64 = 0
        package var stoppedAt: ContinuousClock.Instant?
        package var downtime: Duration?
        package var isCanceled = false
        /// The current step must end by this time, or the move is abandoned.
        package var deadline: ContinuousClock.Instant?

        /// Whether the release may have been proposed, so that the move cannot be canceled.
        package var isCommitted: Bool { progress.phase == .committing || progress.phase == .resuming }
    }

    package let id = UUID()
    package let order: MigrationOrder
    package let source: NodeName
    package let requestedBy = Requester.name ?? Requester.root
    private let began = ContinuousClock.now
    private let followers = Followers<MigrationStatus>()
    private let current = Mutex(State())
    private let result = Mutex<MigrationStatus?>(nil)

    package init(order: MigrationOrder, source: NodeName) { (self.order, self.source) = (order, source) }

    package var state: State { current.withLock { $0 } }
    package var status: MigrationStatus {
        var progress = state.progress
        progress.elapsedMilliseconds = began.duration(to: .now).milliseconds
        return MigrationStatus(id: id, order: order, source: source, progress: progress)
    }

    package func update(_ change: (inout State) -> Void) {
        current.withLock { change(&$0) }
        followers.tell(status)
    }

    package func follow() -> Followers<MigrationStatus>.Stream {
        result.withLock { $0.map(Followers.over) ?? followers.follow(from: status) }
    }

    package func cancel() throws(APIError) -> MigrationStatus {
        update { if !$0.isCommitted { $0.isCanceled = true } }
        guard state.isCanceled else { throw APIError(.refused, "It is too late to cancel: \(order.vm) is switching over.", node: source) }
        return status
    }

    /// Passes the point of no return, unless the move was canceled.
    package func commit() throws {
        try Task.checkCancellation()
        update { if !$0.isCanceled { $0.progress.phase = .committing } }
        guard state.isCommitted else { throw CancellationError() }
    }

    package func finish(with status: MigrationStatus) {
        result.withLock { $0 = status }
        followers.tell(status)
        followers.end()
    }
}

/// The moves that leave this node for another site. It owns their tasks.
package final class SiteMoveJobs: Sendable {
    private let running = Mutex<[UUID: (job: SiteMoveJob, task: Task<Void, Never>)]>([:])

    var all: [SiteMoveJob] { running.withLock { $0.values.map(\.job) } }

    package func start(_ job: SiteMoveJob, _ run: @escaping @Sendable () async -> MigrationStatus) {
        running.withLock { jobs in
            let task = Task {
                let status = await run()
                self.running.withLock { $0[job.id] = nil }
                job.finish(with: status)
            }
            jobs[job.id] = (job, task)
        }
    }

    /// Interrupts all moves. The next node service completes or cancels them.
    func close() { for entry in running.withLock({ $0 }).values { entry.task.cancel() } }
}
