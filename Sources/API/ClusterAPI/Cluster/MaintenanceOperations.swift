import ClusterModel

/// What the leader asks of each host.
public protocol HostOperations: Sendable {
    func hostUpdate() async throws(APIError) -> HostUpdate
    /// Returns when it has begun.
    func work(_ order: HostWork) async throws(APIError)
}

public struct UpdateClusterRequest: Hashable, Sendable, Codable {
    /// A folder with packages that lies on every host; nil: what the hosts' own sources have.
    public var packages: String?
    /// The codename of Debian's next release, which the hosts get; nil: they keep theirs.
    public var release: String?
    /// Only these; nil for all.
    public var nodes: [NodeName]?
    public init(packages: String?, release: String? = nil, nodes: [NodeName]? = nil) {
        self.packages = packages
        self.release = release
        self.nodes = nodes
    }
}

public struct ClusterUpdateStatus: Hashable, Sendable, Codable {
    /// Those that are still to be done; the first is in hand, while it goes on.
    public var nodes: [NodeName]
    public var isUnderWay: Bool
    /// Why it ended before all were done.
    public var problem: String?
    /// ``ClusterEvent/id`` of the newest event: what follows tells how it goes.
    public var lastEvent: UInt64
    /// Why the update must wait for Ceph before its next step.
    public var cephProblem: String?
    public init(nodes: [NodeName], isUnderWay: Bool, problem: String?, lastEvent: UInt64) {
        self.nodes = nodes
        self.isUnderWay = isUnderWay
        self.problem = problem
        self.lastEvent = lastEvent
    }
}
