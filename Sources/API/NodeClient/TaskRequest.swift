import ClusterAPI
import ClusterModel
import Foundation
import Synchronization

/// A request that the node runs as a task. It waits for as long as the task makes progress.
public struct TaskRequest: Sendable {
    /// A function as the value of a task-local would crash in a release build of Swift 6.3, which passes no type for it to the runtime.
    private struct Observer { let receive: @Sendable (ClusterTask) -> Void }
    @TaskLocal private static var observer: Observer?

    /// Runs `body`, and passes each status of the tasks that it waits for to `receive`.
    public static func observing<Result>(
        with receive: @escaping @Sendable (ClusterTask) -> Void, _ body: () async throws -> Result
    ) async rethrows -> Result {
        try await $observer.withValue(Observer(receive: receive)) { try await body() }
    }

    let link: NodeLink
    let follower: Follower
    /// How long the task can run without progress.
    let stallTimeout: Duration
    /// The revision that the request expects.
    var revision: Revision?
    /// The job of this node that waits. It shows the task's progress, and canceling it cancels the task.
    let job = Job.current
    private let cancellation = Cancellation()

    private final class Cancellation: Sendable {
        /// The user whose cancellation the node has not received yet.
        let pending = Mutex<String?>(nil)
    }

    /// Sends a request, and follows its task if the node responds with one.
    func call<Reply: Decodable & Sendable>(
        _ endpoint: EndpointDescription, _ parameters: [String], body: Data?
    ) async throws(APIError)
        -> Reply
    {
        guard let job else { return try await send(endpoint, parameters, body: body) }
        // A canceled job must keep waiting, because only the other node knows whether the work was undone.
        let request = Task { () async -> Result<Reply, APIError> in
            do throws(APIError) { return .success(try await send(endpoint, parameters, body: body)) } catch { return .failure(error) }
        }
        let result = await withTaskCancellationHandler {
            await request.value
        } onCancel: {
            guard let user = job.canceledBy else { return request.cancel() }
            cancellation.pending.withLock { $0 = user }
        }
        return try result.get()
    }

    private func send<Reply: Decodable & Sendable>(
        _ endpoint: EndpointDescription, _ parameters: [String], body: Data?
    )
        async throws(APIError) -> Reply
    {
        // The automatic requests of the cluster are not tasks.
        var id = Requester.name == Requester.nobody ? nil : UUID()
        if let job, job.category == .request, job.summary.operation == endpoint.description {
            id = job.id
            job.isForwarded = true
        }
        var headers = ["Prefer": TaskReport.preference]
        headers[TaskReport.idHeader] = id?.uuidString
        var isDisconnected = false
        let response: NodeLink.Response
        do throws(APIError) {
            response = try await link.send(endpoint, parameters, body: body, headers: headers, deadline: stallTimeout, revision: revision) {
                isDisconnected = true
            }
        } catch let failure {
            guard isDisconnected, let id else { throw failure }
            let report: TaskReport
            do throws(APIError) { report = try await wait(for: id) } catch { throw error.code == .notFound ? failure : error }
            return try reply(in: report)
        }
        guard response.status == 202 else { return try link.decode(response, of: endpoint) }
        let task: ClusterTask = try link.decode(response, of: endpoint)
        show(task)
        return try reply(in: await wait(for: task.id))
    }

    private func reply<Reply: Decodable>(in report: TaskReport) throws(APIError) -> Reply {
        if report.task.outcome == .cancelled { job?.markCanceled() }
        return try report.reply()
    }

    /// Returns the report of the finished task.
    func wait(for id: UUID) async throws(APIError) -> TaskReport {
        let advice = "The task might still be running. See: apus task show \(id.uuidString.lowercased())"
        var (progress, advancedAt) = (JobProgress(), ContinuousClock.now)
        let report: TaskReport
        do {
            report = try await follower.run { didRespond -> TaskReport? in
                // The node delays its response while the task runs, so these requests need no pause.
                while !Task.isCancelled, job?.isInterrupted != true {
                    let report = try await nextReport(of: id)
                    if report.task.outcome != nil { return report }
                    show(report.task)
                    didRespond()
                    if JobProgress(report.task).hasAdvanced(since: progress) { (progress, advancedAt) = (JobProgress(report.task), .now) }
                    if advancedAt.duration(to: .now) >= stallTimeout { return report }
                }
                throw CancellationError()
            }
        } catch let error as APIError {
            throw Follower.isDisconnection(error) ? APIError(.unreachable, "\(error.message) \(advice)", node: error.node) : error
        } catch { throw APIError(.failed, "Stopped waiting. \(advice)") }
        guard report.task.outcome != nil else {
            throw APIError(.timeout, "The task \"\(report.task.title)\" made no progress for \(PeerName.text(stallTimeout)). \(advice)")
        }
        return report
    }

    private func nextReport(of id: UUID) async throws(APIError) -> TaskReport {
        if let user = cancellation.pending.withLock({ $0 }) {
            do throws(APIError) {
                _ = try await link.send(Endpoints.cancelOwnTask.description, [id.uuidString], headers: NodeLink.headers(for: user))
            } catch {
                // A refusal means that it is too late. The report has the outcome.
                guard [.refused, .notFound].contains(error.code) else { throw error }
            }
            cancellation.pending.withLock { $0 = nil }
        }
        // A search of the whole cluster would find the job that is waiting here.
        let endpoint = job == nil ? Endpoints.waitForTask : Endpoints.waitForOwnTask
        return try await link.call(endpoint.description, [id.uuidString], body: nil, deadline: nil)
    }

    private func show(_ task: ClusterTask) {
        Self.observer?.receive(task)
        job?.report(JobProgress(task))
        guard let job, task.id == job.id else { return }
        job.update { status in
            status.node = task.node
            if task.canCancel == false { (status.canCancel, status.cancelRefusal) = (false, task.cancelRefusal) }
        }
    }
}
