import ClusterModel

public struct NetworkStatus: Hashable, Sendable, Codable {
    public var network: ClusterNetwork
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// Those with an adapter in it, by name.
    public var machines: [VMName]
    /// By the names of the nodes.
    public var nodes: [String: NetworkReach]
    public init(network: ClusterNetwork, machines: [VMName], nodes: [String: NetworkReach]) {
        self.network = network
        revision = Revision(of: network)
        self.machines = machines
        self.nodes = nodes
    }
}

public struct HostNetworkRequest: Hashable, Sendable, Codable {
    /// An uplink that carries addresses of the host, and may be put into a bridge all the same; nil for none.
    public var take: String?
    /// True changes nothing.
    public var isPlan: Bool?
    public init(take: String? = nil, isPlan: Bool? = nil) {
        self.take = take
        self.isPlan = isPlan
    }
}

public struct HostNetworkReport: Hashable, Sendable, Codable {
    public var node: NodeName
    /// Commands that were run, or would be.
    public var steps: [String]
    /// What the node has afterwards, by the names of the networks.
    public var networks: [String: NetworkReach]
    public init(node: NodeName, steps: [String], networks: [String: NetworkReach]) {
        self.node = node
        self.steps = steps
        self.networks = networks
    }
}
