import ClusterModel

public struct NetworkStatus: Hashable, Described {
    public var network: ClusterNetwork
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// VMs that have an adapter in the network.
    public var machines: [VMName]
    /// Status of the network on each node, by node name.
    public var nodes: [String: NetworkReach]
    public init(network: ClusterNetwork, machines: [VMName], nodes: [String: NetworkReach]) {
        self.network = network
        revision = Revision(of: network)
        self.machines = machines
        self.nodes = nodes
    }
}

public struct HostNetworkRequest: Hashable, Described {
    /// Uplink that Apus is allowed to add to a bridge although it has IP addresses of the host.
    public var take: String?
    /// If true, only preview the changes.
    public var isPlan: Bool?
    public init(take: String? = nil, isPlan: Bool? = nil) {
        self.take = take
        self.isPlan = isPlan
    }
}

public struct HostNetworkReport: Hashable, Described {
    public var node: NodeName
    /// Commands that were run, or that would be run.
    public var steps: [String]
    /// Status of the networks on the node after the changes.
    public var networks: [String: NetworkReach]
    public init(node: NodeName, steps: [String], networks: [String: NetworkReach]) {
        self.node = node
        self.steps = steps
        self.networks = networks
    }
}
