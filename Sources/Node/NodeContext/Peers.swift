import ClusterAPI
import ClusterModel
import Executors
import NodeClient
import Synchronization

/// The nodes of the cluster as they are now known, and one client to each other node, with its connection kept.
///
/// The list changes while the service runs: nodes are added and evicted, and a free node that joins has none before.
package final class Peers: Sendable {
    private struct Directory: Sendable {
        var cluster: String
        var nodes: [NodeAddress]
        var coordinator: NodeName
        /// Addresses to use in place of those on the first cluster network.
        var fallbacks: [NodeName: String] = [:]
        var clients: [NodeName: (address: String, client: NodeClient)] = [:]
    }
    private let directory: Mutex<Directory>
    /// The first and the latest query of each series that a node has not answered.
    private let silences = Mutex<[NodeName: ClosedRange<ContinuousClock.Instant>]>([:])
    private let node: NodeName
    private let connect: Connect

    /// Creates the client for a node at an address.
    typealias Connect = @Sendable (NodeName, _ address: String) throws(APIError) -> NodeClient

    /// - Throws: When this node's certificates cannot be used.
    package convenience init(configuration: NodeSettings, cluster: String, nodes: [NodeAddress]) throws(APIError) {
        try self.init(node: configuration.node, cluster: cluster, nodes: nodes) { (node, address) throws(APIError) in
            try NodeClient(address: address, port: configuration.apiPort, node: node, identity: configuration.directories.identity)
        }
    }

    init(node: NodeName, cluster: String, nodes: [NodeAddress], connect: @escaping Connect) throws(APIError) {
        self.node = node
        self.connect = connect
        directory = Mutex(Directory(cluster: cluster, nodes: [], coordinator: node))
        try follow(cluster: cluster, nodes: nodes, coordinator: nodes.first?.name ?? node)
    }

    /// Takes over what the cluster's configuration says. Clients of nodes that stay where they are keep their connections.
    ///
    /// - Parameters:
    ///   - cluster: The cluster's name; empty when this node belongs to none.
    ///   - coordinator: The only node that writes volume metadata.
    ///   - renewed: This node has new certificates: every client is made anew.
    package func follow(cluster: String, nodes: [NodeAddress], coordinator: NodeName, renewed: Bool = false) throws(APIError) {
        let (known, fallbacks) = directory.withLock { ($0.clients, $0.fallbacks) }
        var clients: [NodeName: (address: String, client: NodeClient)] = [:]
        for peer in nodes where peer.name != node {
            let address = fallbacks[peer.name] ?? peer.cluster
            if !renewed, let kept = known[peer.name], kept.address == address {
                clients[peer.name] = kept
            } else {
                clients[peer.name] = (address, try connect(peer.name, address))
            }
        }
        // Clients that are let go close when their last call has ended.
        directory.withLock { directory in
            directory.cluster = cluster
            directory.nodes = nodes
            directory.coordinator = coordinator
            directory.clients = clients
        }
    }

    /// Reaches these nodes at other addresses, and all others on the first cluster network.
    ///
    /// - Returns: Whether that is a change.
    package func use(fallbacks: [NodeName: String]) throws(APIError) -> Bool {
        let before = directory.withLock { $0 }
        guard fallbacks != before.fallbacks else { return false }
        directory.withLock { $0.fallbacks = fallbacks }
        do { try follow(cluster: before.cluster, nodes: before.nodes, coordinator: before.coordinator) } catch {
            directory.withLock { $0.fallbacks = before.fallbacks }
            throw error
        }
        return true
    }

    /// This node has new certificates: later connections are made with them.
    package func renew() throws(APIError) {
        let now = directory.withLock { $0 }
        try follow(cluster: now.cluster, nodes: now.nodes, coordinator: now.coordinator, renewed: true)
    }

    /// The name of the cluster; empty when this node belongs to none.
    package var cluster: String { directory.withLock { $0.cluster } }
    /// Every node, this one included.
    package var nodes: [NodeAddress] { directory.withLock { $0.nodes } }
    /// The only node that writes volume metadata.
    package var coordinator: NodeName { directory.withLock { $0.coordinator } }
    package var isCoordinator: Bool { coordinator == node }
    package func address(of node: NodeName) -> NodeAddress? { nodes.first { $0.name == node } }

    package func client(of node: NodeName) -> NodeClient? { directory.withLock { $0.clients[node]?.client } }
    /// The same, with a deadline for every call.
    package func client(of node: NodeName, waiting deadline: Duration) -> NodeClient? { client(of: node)?.waiting(deadline) }

    /// Asks every other node at the same time; one that does not answer costs `patience` at most.
    package func askAll<Reply: Sendable>(
        waiting patience: Duration = patience, _ question: @escaping @Sendable (NodeClient) async throws(APIError) -> Reply
    ) async -> [NodeName: Result<Reply, APIError>] {
        let start = ContinuousClock.now
        let replies = await directory.withLock { $0.clients }.mapAtOnce { peer in
            await Result { () async throws(APIError) in try await question(peer.client.waiting(patience)) }
        }
        guard !Task.isCancelled else { return replies }
        silences.withLock { silences in
            for (name, reply) in replies {
                guard case .failure(let error) = reply, [.timeout, .unreachable].contains(error.code) else {
                    silences[name] = nil
                    continue
                }
                // The node may have worked during a long pause between two queries.
                let known = silences[name].flatMap { start - $0.upperBound < .seconds(60) ? $0 : nil }
                silences[name] = min(known?.lowerBound ?? start, start)...ContinuousClock.now
            }
        }
        return replies
    }

    /// For how many seconds, at least, a node has not answered ``askAll(waiting:_:)``; nil if it has answered the latest query.
    package func silentSeconds(of node: NodeName) -> Int? {
        silences.withLock { $0[node] }.map { Int(($0.upperBound - $0.lowerBound).components.seconds) }
    }

    /// Asks several nodes at the same time.
    ///
    /// - Parameter local: Answers if this node is among them.
    package func ask<Reply: Sendable>(
        _ names: [NodeName], waiting deadline: Duration, local: RouteTable,
        _ question: @escaping @Sendable (any EndpointCaller) async throws(APIError) -> Reply
    ) async -> [NodeName: Result<Reply, APIError>] {
        await names.mapAtOnce { name in
            let peer: (any EndpointCaller)? = name == self.node ? local : self.client(of: name, waiting: deadline)
            return await Result { () async throws(APIError) in
                guard let peer else { throw APIError(.unreachable, "The address of \(name) is not known yet. Try again.") }
                return try await question(peer)
            }
        }
    }

    /// What those say that answer.
    package func answers<Reply: Sendable>(
        to question: @escaping @Sendable (NodeClient) async throws(APIError) -> Reply
    ) async -> [NodeName: Reply] { await askAll(question).compactMapValues { try? $0.get() } }
    package static let patience = Duration.seconds(2)

    package func close() async {
        let clients = directory.withLock { $0.clients }
        for client in clients.values { await client.client.close() }
    }
}
