import AsyncHTTPClient
import ClusterAPI
import ClusterModel
import Foundation
import NIOCore
import NIOSSL

/// A node's operations from the other side of its API.
///
/// Every call has a deadline, the one its endpoint names unless ``waiting(_:)`` says otherwise, and fails with an ``APIError`` that
/// says who did not answer and where. Copies share their connections; the last one to go closes them.
///
/// If the call is a task, the endpoint's deadline limits only the time without progress.
public struct NodeClient: EndpointCaller {
    let link: NodeLink
    private var deadline: Duration?
    private var revision: Revision?
    /// How long a call that follows a task waits for an unreachable node, for example during a restart of its service.
    public var reconnectTimeout = Duration.seconds(30)
    /// Waits for long work on this node, within ``reconnectTimeout``.
    public var follower: Follower { Follower(reconnectTimeout: reconnectTimeout) }

    /// Talks to the node service of this host. Only root may.
    public init(socketPath: String = NodeDirectories().apiSocket) {
        link = NodeLink(socketPath: socketPath)
    }

    /// Talks to a node over the cluster network with mutual TLS.
    ///
    /// - Parameters:
    ///   - address: An IP address, or a host name when `node` is nil.
    ///   - node: The node that must answer there: its certificate has to bear this name. nil accepts the node whose certificate bears
    ///     `address`, for operators who know a node only by that.
    ///   - identity: Folder with `ca-cert.pem` and a node's `node-cert.pem` and `node-key.pem`, or an administrator's `admin-cert.pem`
    ///     and `admin-key.pem`.
    ///   - connectTimeout: For TCP and TLS together. A node of the same site that takes longer is down, cut off or badly overloaded.
    /// - Throws: ``APIError/Code/failed`` when the certificates cannot be read.
    public init(
        address: String, port: Int, node: NodeName?, identity: String, connectTimeout: Duration = .seconds(1)
    ) throws(APIError) {
        link = try NodeLink(address: address, port: port, node: node, identity: identity, connectTimeout: connectTimeout)
    }

    /// Talks to a node that belongs to no cluster, as its token describes it; only the join endpoints are available.
    ///
    /// - Parameter fingerprint: SHA-256 of the certificate that it must show.
    public init(address: String, port: Int, node: NodeName, fingerprint: [UInt8], connectTimeout: Duration = .seconds(3)) {
        link = NodeLink(address: address, port: port, node: node, fingerprint: fingerprint, connectTimeout: connectTimeout)
    }

    /// Passes each call to `caller`, without a deadline, so that a test can connect nodes in one process. Streams and channels fail.
    init(caller: any EndpointCaller) { link = NodeLink(socketPath: "/dev/null", caller: caller) }

    /// The same client, whose calls wait this long for their whole reply.
    public func waiting(_ deadline: Duration) -> NodeClient {
        var copy = self
        copy.deadline = deadline
        return copy
    }

    /// The same client, whose changes are rejected unless the settings have this revision. nil makes them unconditional.
    public func expecting(_ revision: Revision?) -> NodeClient {
        var copy = self
        copy.revision = revision
        return copy
    }

    /// Makes sure that a connection is open, so that the next call costs one round trip.
    public func warmUp() async throws(APIError) { _ = try await call(Endpoints.ping) }

    /// Keeps the network threads of this process to one. Only before the first client is made, by programs that make single calls.
    public static func useOneThread() { NIOSingletons.groupLoopCountSuggestion = 1 }

    /// Ends open connections. Calls made afterwards fail.
    public func close() async { await link.close() }

    /// Sends a request over HTTP. Prefer `call`, which converts the path parameters.
    public func send<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ parameters: [String], body: Body) async throws(APIError) -> Reply {
        if let caller = link.caller { return try await caller.send(endpoint, parameters, body: body) }
        let data = try Self.encode(body)
        guard endpoint.description.task != nil, deadline == nil || Job.current != nil else {
            return try await link.call(endpoint.description, parameters, body: data, deadline: deadline, revision: revision)
        }
        let request = TaskRequest(
            link: link, follower: follower, stallTimeout: deadline ?? endpoint.description.deadline, revision: revision)
        return try await request.call(endpoint.description, parameters, body: data)
    }

    /// Starts a task without waiting for it. A short task has already finished on return.
    public func start<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ parameters: any PathParameter..., body: Body
    ) async throws(APIError) -> ClusterTask {
        let response = try await link.send(
            endpoint.description, parameters.map { $0.description }, body: Self.encode(body), headers: ["Prefer": "respond-async"],
            deadline: deadline, revision: revision)
        if response.status == 202 { return try link.decode(response, of: endpoint.description) }
        guard let id = response.taskID else {
            throw APIError(
                .failed, "The request succeeded, but the node reported no task. Check that both sides run the same Apus version.")
        }
        return try await call(Endpoints.task, id).task
    }

    /// Waits until a task of any node has finished, and returns its report.
    ///
    /// - Throws: If the task makes no progress for a day, or for the time of ``waiting(_:)``. A failed task is not an error.
    public func wait(for id: UUID) async throws(APIError) -> TaskReport {
        try await TaskRequest(link: link, follower: follower, stallTimeout: deadline ?? .seconds(86_400)).wait(for: id)
    }

    /// Waits until a cluster change has an outcome, and passes each of its steps to `onStep`. A failed change is not an error.
    public nonisolated(nonsending) func wait(
        for first: ClusterChange, onStep: (String) -> Void = { _ in }
    ) async throws(APIError) -> ClusterChange {
        var stepCount = 0
        do throws(APIError) {
            return try await follower.stream(else: "The node service stopped reporting progress.") {
                try await follow(Endpoints.followChange, first.id)
            } until: { change in
                for step in change.steps.dropFirst(stepCount) { onStep(step.text) }
                stepCount = change.steps.count
                return change.outcome != nil
            }
        } catch {
            if Follower.isDisconnection(error) { throw APIError(error.code, "\(error.message) See: apus cluster status") }
            guard error.code == .notFound else { throw error }
        }
        // A restarted node service has only the outcome, in its task history.
        let task = try await wait(for: first.id).task
        var change = first
        (change.outcome, change.message) = (task.outcome == .done ? .done : .failed, task.problem ?? task.step)
        return change
    }

    private static func encode(_ body: some Encodable) throws(APIError) -> Data? {
        do { return try body is NoContent ? nil : (body as? BinaryContent)?.data ?? APICoding.encoder.encode(body) } catch {
            throw APIError(.invalid, "Cannot encode the request as JSON: \(error).")
        }
    }

    /// The stream ends with an ``APIError`` when the node falls silent or goes away; ending the iteration ends the request.
    public func follow<Value>(
        _ endpoint: Endpoint<NoContent, Value>, _ parameter: any PathParameter
    ) async throws(APIError) -> AsyncThrowingStream<Value, any Error> {
        try await link.follow(endpoint, parameter.description, deadline: deadline)
    }

    /// Opens the way to a machine's screen or serial port. ``waiting(_:)`` counts until it is open.
    public func openChannel(
        _ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool = false
    ) async throws(APIError) -> any MachineChannel {
        try await link.openChannel(kind.endpoint, of: name, isPassedOn: isPassedOn, deadline: deadline ?? kind.endpoint.deadline)
    }
}
