import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeContext

/// The task of a rolling update. The update restarts each node in turn, so every node follows it in a job with the update's ID.
extension MonitoringService {
    /// Starts the job if an update has begun.
    func followNewUpdate() async {
        guard let state = await currentState, let update = state.update, update.isUnderWay, jobs[update.id] == nil else { return }
        followUpdate(update.id, startedAt: update.beganAt.date, by: state.history.last { $0.time == update.beganAt }?.user)
    }

    func followUpdate(_ id: UUID, startedAt: Date, by user: String?) {
        let job = Job(
            .background, id: id, subject: peers.cluster, title: "Updating the hosts",
            operation: Endpoints.updateCluster.description)
        job.update { ($0.startedAt, $0.requestedBy) = (startedAt, user) }
        job.onCancel { () async throws(APIError) in
            do {
                try await registry.settle(.endUpdate(problem: ClusterUpdate.cancellation(by: requester)), requestedBy: requester) {
                    $0.update?.isUnderWay != true
                }
            } catch { throw translate(error, while: "Canceling the update") }
        }
        jobs.start(job) { try await awaitUpdate(job) }
    }

    private func awaitUpdate(_ job: Job) async throws {
        let unseen = error(.failed, "\(node) did not see the end of this update. Check the event log for the result.")
        let isComplete = try await poll(within: nil, every: .milliseconds(500)) { () -> Bool in
            guard context.member != nil else { throw unseen }
            guard let state = await currentState else { return false }
            guard let update = state.update, update.id == job.id else { throw unseen }
            if update.isCanceled { job.markCanceled() }
            if let problem = update.problem { throw error(.failed, problem) }
            guard let host = update.nodes.first else { return true }
            job.report(
                JobProgress(
                    step: "Updating \(state.name(of: host)), \(update.nodes.count - 1) more to follow",
                    fraction: update.isForSome ? nil : max(1 - Double(update.nodes.count) / Double(state.nodes.count), 0)))
            return false
        }
        guard isComplete else { throw CancellationError() }
    }
}
