import ClusterModel

extension Endpoints {
    /// Used by `apus vm show`, and by the nodes whose VMs wait for this VM.
    public static let readiness = Endpoint<NoContent, ReadinessStatus>(
        .get, "/v1/machines/{name}/readiness", "Run the readiness check of a VM", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(15))
    /// `apus vm migrate` without `--to`.
    public static let bestNode = Endpoint<NoContent, BestNode>(
        .get, "/v1/machines/{name}/best-node", "Select the best destination for a migration", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(60))
    /// `apus vm move` and `apus vm start --on`.
    public static let moveMachine = Endpoint<MoveMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/move", "Move a stopped or saved VM to another node", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(150), task: { "Moving \($1)" })
    /// The owner calls it on the destination before a move.
    public static let checkMove = Endpoint<NoContent, NoContent>(
        .post, "/v1/peer/machines/{name}/move-check", "Check that this node can become the owner of a stopped VM", for: .peers,
        deadline: .seconds(15), isRepeatable: true)
    /// The previous owner calls it on the destination after a move.
    public static let adoptMachine = Endpoint<NoContent, NoContent>(
        .post, "/v1/peer/machines/{name}/adoption", "Adopt a stopped VM that the configuration assigns to this node", for: .peers,
        deadline: .seconds(10), isRepeatable: true)
    /// `apus cluster what-if`.
    public static let whatIf = Endpoint<WhatIfRequest, FailureForecast>(
        .post, "/v1/cluster/what-if", "Predict what happens to each VM if some nodes fail", for: .operators, role: .reader,
        allowsTagLimitedUsers: true, deadline: .seconds(15), maxRequestBytes: 64 << 10)
    /// `apus cluster protection`.
    public static let protection = Endpoint<NoContent, ProtectionReport>(
        .get, "/v1/cluster/protection", "Check the protection of the cluster and of each VM", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(8))
    /// `apus cluster auto-balance`.
    public static let balancing = Endpoint<NoContent, BalancingSettings>(
        .get, "/v1/cluster/balancing", "Get the settings of automatic balancing", for: .operators, deadline: .seconds(10))
    /// `apus cluster auto-balance` with arguments.
    public static let setBalancing = Endpoint<BalancingChange, BalancingSettings>(
        .post, "/v1/cluster/balancing", "Change the settings of automatic balancing", for: .operators, role: .administrator,
        deadline: .seconds(30))
}

/// The request of ``Endpoints/whatIf``.
public struct WhatIfRequest: Hashable, Described {
    /// The nodes that are assumed to lose power at the same time.
    public var nodes: [NodeName]

    /// Creates a request.
    public init(nodes: [NodeName]) { self.nodes = nodes }
}

/// The request of ``Endpoints/moveMachine``.
public struct MoveMachineRequest: Hashable, Sendable, Codable, Described {
    /// Destination. Absent for the best other node. If it is the owner, the VM stays there, also at its first start.
    public var node: NodeName?

    /// Creates a request.
    public init(node: NodeName?) { self.node = node }
}
