import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MigrationRules
import Synchronization

/// The progress and the cancellation of one outgoing move.
package final class SiteMoveControl: Sendable {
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
    private let feed: StatusFeed<MigrationStatus>
    private let current = Mutex(State())
    /// Signaled after each change of ``state``.
    package let changes = Broadcast()

    package init(order: MigrationOrder, source: NodeName) {
        (self.order, self.source) = (order, source)
        feed = StatusFeed(MigrationStatus(id: id, order: order, source: source, progress: State().progress))
    }

    package var state: State { current.withLock { $0 } }
    package var status: MigrationStatus {
        var progress = state.progress
        progress.elapsedMilliseconds = began.duration(to: .now).milliseconds
        return MigrationStatus(id: id, order: order, source: source, progress: progress)
    }

    package func update(_ change: (inout State) -> Void) {
        current.withLock { change(&$0) }
        changes.signal()
        feed.update { $0 = status }
    }

    package func follow() -> Followers<MigrationStatus>.Stream { feed.follow() }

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

    /// Runs the move as a job.
    ///
    /// - Parameter run: Returns the final status.
    package func start(in jobs: JobRegistry, _ run: @escaping @Sendable () async -> MigrationStatus) {
        let job = MigrationTask.job(id, order, detail: self)
        job.observe { MigrationTask.progress(self.state.progress) }
        job.onCancel { () async throws(APIError) in _ = try self.cancel() }
        job.onFinish {
            self.feed.close { status in
                if case .success(let last as MigrationStatus)? = job.result { status = last }
            }
        }
        jobs.start(job) { await run() }
    }
}
