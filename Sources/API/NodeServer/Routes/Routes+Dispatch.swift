import ClusterAPI
import ClusterModel
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import Synchronization

/// Decodes requests, runs their handlers and encodes the replies, as the endpoint declarations specify.
extension Routes {
    func addNodeRoutes(to router: Router<APIContext>) {
        let all = Route<RequestScope>.group(node.routes) { _ in } + serverRoutes + requestChecks + auditRoutes + applyRoutes + taskRoutes
        // A route of the server takes precedence over the node's route for the same endpoint, and calls it.
        for (_, route) in Dictionary(all.map { ($0.endpoint.description, $0) }, uniquingKeysWith: { $1 }).sorted(by: { $0.key < $1.key }) {
            let endpoint = route.endpoint
            let body: any Described.Type = endpoint.request ?? NoContent.self
            // WebSockets and uploads need access to the connection, so they are registered separately.
            guard endpoint.replyForm != .webSocket, body != BinaryContent.self else { continue }
            if endpoint.replyForm == .lines {
                addStream(route, of: endpoint.reply, to: router)
            } else {
                add(route, from: body, returning: endpoint.reply, to: router)
            }
        }
    }

    private func add<Body: Described, Reply: Described>(
        _ route: Route<RequestScope>, from _: Body.Type, returning _: Reply.Type, to router: Router<APIContext>
    ) {
        let endpoint = route.endpoint
        // The event log already records a note and its author.
        let isFrequent = Body.self == NoteEventRequest.self || Body.self == ConnectionLists.self
        register(endpoint, router, logged: isFrequent ? .debug : nil) { request, scope in
            let body: Body = try await self.body(of: request, for: endpoint, from: scope)
            let call = scope.call.with(body: body as any Sendable)
            scope.body.title.withLock { $0 = endpoint.task?(call)?.title }
            let object = await auditObject(of: call)
            scope.body.object.withLock { $0 = object }
            let answer: @Sendable () async throws -> Reply = {
                let reply: Reply = try await route.handle(call, in: scope)
                if call.body is AddNodeRequest, let change = reply as? ClusterChange {
                    scope.body.object.withLock { $0 = "node \(change.subject)" }
                }
                return reply
            }
            return try await respond(to: request, call, from: scope.caller, answer)
        }
    }

    private func addStream<Value: Described>(_ route: Route<RequestScope>, of _: Value.Type, to router: Router<APIContext>) {
        // Each cluster change builds on the previous one, so a slow client must not skip any.
        let losesOld = Value.self != ClusterChanges.self
        register(route.endpoint, router) { request, scope in
            let caller = scope.caller
            let values: AsyncThrowingStream<Value, any Error> = try await route.handle(scope.call, in: scope)
            return .lines(
                of: values, to: request, heartbeat: limits.heartbeat, losesOld: losesOld,
                admission: (limits.admission, { () async throws(APIError) in _ = try await scope.stillAdmitted() }),
                // Tags can change during the stream, so each line is filtered with the current permissions.
                showing: { value in try await (caller.sight == nil ? caller : scope.stillAdmitted()).part(of: value) },
                hiding: { caller.visible($0) })
        }
    }
}
