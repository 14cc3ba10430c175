import ClusterAPI
import ClusterModel
import Foundation
import HTTPTypes
import Hummingbird

/// Runs requests as jobs, and serves their status. The node's own routes find stored tasks and those of other nodes.
extension Routes {
    /// How long a request runs before its client gets the task. Most rejections take less.
    private static let detachDelay = Duration.milliseconds(700)

    /// Runs a request as a job if its endpoint declares a task. Responds with the result, or with the task if the client prefers that.
    func respond<Reply: Described>(
        to request: Request, _ call: APICall<any Sendable>, from caller: Caller, _ handler: @escaping @Sendable () async throws -> Reply
    ) async throws -> Response {
        // The event log covers the automatic requests of the cluster.
        guard let task = call.endpoint.task?(call), Requester.name != Requester.nobody else {
            return try .reply(await handler(), to: caller)
        }
        let job = Job(
            .request, id: requestedID(of: request, from: caller) ?? UUID(), subject: task.subject, title: task.title,
            operation: call.endpoint, isCancelable: call.endpoint.isCancelable)
        jobs.start(job) { try await handler() }
        let mayDetach = Self.prefersTask(request)
        await job.wait(timeout: mayDetach ? Self.detachDelay : nil)
        if mayDetach, !job.isFinished {
            job.isDetached = true
            return try .json(await caller.visible(TaskReport(task: job.status())).task, status: .accepted)
        }
        if case .failure(let error)? = job.result, [.invalid, .forbidden, .notFound].contains(error.code) { jobs.remove(job) }
        var response = try Response.reply(await job.value(as: Reply.self), to: caller)
        if let name = HTTPField.Name(TaskReport.idHeader) { response.headers[name] = job.id.uuidString }
        return response
    }

    var taskRoutes: [Route<RequestScope>] {
        [
            Route(Endpoints.task) { try await visible(report(for: $1), to: $0.caller) },
            Route(Endpoints.waitForTask) { try await visible(report(for: $1, waits: true), to: $0.caller) },
            Route(Endpoints.ownTask) { try await report(for: $1) },
            Route(Endpoints.waitForOwnTask) { try await report(for: $1, waits: true) },
            Route(Endpoints.cancelOwnTask) { _, call -> NoContent in try await cancel(call) },
            Route(Endpoints.cancelTask) { scope, call -> NoContent in
                try await authorizeCancellation(call, by: scope.caller)
                return try await cancel(call)
            },
        ]
    }

    private func report(for call: APICall<NoContent>, waits: Bool = false) async throws(APIError) -> TaskReport {
        guard let job = jobs[try call.uuid("id")] else { return try await node.handle(call) }
        if waits { await job.wait(timeout: .seconds(1)) }
        // The other node may have become reachable again.
        if job.isForwarded, case .failure(let error)? = job.result, error.code == .unreachable { return try await node.handle(call) }
        return try await TaskReport(of: job)
    }

    private func cancel(_ call: APICall<NoContent>) async throws(APIError) -> NoContent {
        guard let job = jobs[try call.uuid("id")], !(job.isForwarded && job.isFinished) else { return try await node.handle(call) }
        try await job.requestCancellation(by: Requester.name ?? Requester.root)
        return NoContent()
    }

    // MARK: Permissions

    /// Users can cancel what they are allowed to start.
    private func authorizeCancellation(_ call: APICall<NoContent>, by caller: Caller) async throws(APIError) {
        guard case .user(_, let role, let sight) = caller, role < .administrator || sight != nil else { return }
        let found = try await report(for: APICall(Endpoints.task.description, call.parameters, body: NoContent()))
        let task = try visible(found, to: caller).task
        // Operators can cancel backups, although only administrators choose their directories.
        let isBackup = task.operation == Endpoints.backUpMachine.description.description
        guard let endpoint = isBackup ? Endpoints.cancelBackup.description : operation(of: task), endpoint.callers == .operators else {
            throw APIError(.forbidden, "Only administrators can cancel this task.")
        }
        guard caller.may(call: endpoint) else { throw caller.refusal(of: endpoint) }
    }

    /// Filters the result like a direct response. Only the user who started the task and administrators receive it.
    private func visible(_ report: TaskReport, to caller: Caller) throws(APIError) -> TaskReport {
        guard case .user(let name, let role, _) = caller else { return report }
        let isOwn = report.task.requestedBy == name.rawValue && name.rawValue != Requester.root
        if !isOwn { _ = try caller.visible(report.task) }
        var seen = report
        seen.result = nil
        guard let result = report.result, isOwn || role == .administrator, let endpoint = operation(of: report.task),
            caller.may(call: endpoint)
        else { return seen }
        seen.result = try Self.filter(result, as: endpoint.reply, for: caller)
        return seen
    }

    private static func filter<Reply: Described>(_ result: TaskResult, as _: Reply.Type, for caller: Caller) throws(APIError) -> TaskResult?
    {
        guard let reply = caller.part(of: try result.decoded(as: Reply.self)) else { return nil }
        return try TaskResult(reply)
    }

    private func operation(of task: ClusterTask) -> EndpointDescription? { served.all.first { $0.description == task.operation } }

    // MARK: Headers

    /// A request keeps its ID when a node forwards it, unless it returns to a node that it has already passed.
    /// Root and administrators can also choose the ID, to find the task if the connection is lost before the response.
    private func requestedID(of request: Request, from caller: Caller) -> UUID? {
        switch caller {
        case .node, .root, .administrator, .user(_, .administrator, nil): break
        default: return nil
        }
        guard let text = HTTPField.Name(TaskReport.idHeader).flatMap({ request.headers[$0] }),
            let id = UUID(uuidString: text), jobs[id] == nil
        else { return nil }
        return id
    }

    /// RFC 7240, section 4.1.
    private static func prefersTask(_ request: Request) -> Bool {
        guard let name = HTTPField.Name("Prefer") else { return false }
        let preferences = request.headers[values: name].flatMap { value in value.split { ",;".contains($0) } }
        return preferences.contains { ["respond-async", TaskReport.preference].contains($0.trimmingPrefix(" ").lowercased()) }
    }
}
