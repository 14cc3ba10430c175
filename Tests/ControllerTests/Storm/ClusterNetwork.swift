import ClusterAPI
import ClusterModel
import Executors
import Synchronization

/// Carries the API calls between the node services of a ``ServiceStorm`` to their real routes.
final class ClusterNetwork: Sendable {
    private struct Server {
        var routes: RouteTable
        var requests: [Task<Void, Never>] = []
    }

    private struct State {
        var servers: [NodeID: Server] = [:]
        var delayedEndpoint: String?
        var hasDelayedReply = false
    }

    private let state = Mutex(State())
    private let releases = Broadcast()

    func attach(_ routes: RouteTable, as node: NodeID) { state.withLock { $0.servers[node] = Server(routes: routes) } }

    /// Cancels and returns the requests of a service that has stopped.
    func detach(_ node: NodeID) -> [Task<Void, Never>] {
        let requests = state.withLock { $0.servers.removeValue(forKey: node)?.requests ?? [] }
        for request in requests { request.cancel() }
        return requests
    }

    /// Withholds the replies of an endpoint, and releases all others.
    func delayReplies(of endpoint: EndpointDescription?) {
        state.withLock { ($0.delayedEndpoint, $0.hasDelayedReply) = (endpoint?.description, false) }
        releases.signal()
    }

    var hasDelayedReply: Bool { state.withLock { $0.hasDelayedReply } }

    func connections(of ports: StormPorts) -> [NodeName: any EndpointCaller] {
        ports.site.current.state.nodes.values.reduce(into: [:]) { $0[$1.name] = Connection(network: self, ports: ports, peer: $1.id) }
    }

    private struct Connection: EndpointCaller {
        let network: ClusterNetwork
        let ports: StormPorts
        let peer: NodeID

        private var failure: APIError { APIError(.unreachable, "n\(peer) does not respond.") }
        private var isUp: Bool {
            ports.site.update { site in [ports.id, peer].allSatisfy { site[$0].isReachable && site[$0].service == .running } }
        }

        func send<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ parameters: [String], body: Body) async throws(APIError) -> Reply {
            guard isUp, !Task.isCancelled else { throw failure }
            // The real facts describe the test host, which has no volume.
            if Reply.self == NodeFacts.self, let facts = try await ports.facts(of: TestNode(peer.rawValue).name) as? Reply { return facts }
            let reply: Result<Reply, APIError>? = await firstResult(within: nil) { finish in
                network.state.withLock { [failure] state in
                    guard let routes = state.servers[peer]?.routes else { return finish(.failure(failure)) }
                    let request = Task.detached {
                        let reply = await Result { () async throws(APIError) in try await routes.send(endpoint, parameters, body: body) }
                        finish(Task.isCancelled ? .failure(failure) : reply)
                    }
                    state.servers[peer]?.requests.append(request)
                }
            }
            let name = endpoint.description.description
            let isReleased = await network.releases.wait(within: nil) {
                network.state.withLock { state in
                    if state.delayedEndpoint == name { state.hasDelayedReply = true }
                    return state.delayedEndpoint != name
                }
            }
            guard let reply, isReleased, isUp else { throw failure }
            return try reply.get()
        }
    }
}
