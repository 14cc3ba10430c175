import ClusterModel

/// What the leader asks of each host.
public protocol HostOperations: Sendable {
    func hostUpdate() async throws(APIError) -> HostUpdate
    /// Returns when it has begun.
    func work(_ order: HostWork) async throws(APIError)
}

public struct UpdateClusterRequest: Hashable, Described {
    /// Directory that contains the packages on every host. Absent for the hosts' own package sources.
    public var packages: String?
    /// Codename of the next Debian release, for example trixie. If absent, the hosts stay on their current release.
    public var release: String?
    /// Nodes to update. Absent for all nodes.
    public var nodes: [NodeName]?
    /// If true, VMs with PCI or USB devices are shut down for each drain and restarted. Otherwise they prevent the update.
    public var restartsVMs: Bool?
    public init(packages: String?, release: String? = nil, nodes: [NodeName]? = nil, restartsVMs: Bool? = nil) {
        self.restartsVMs = restartsVMs
        self.packages = packages
        self.release = release
        self.nodes = nodes
    }
}

public struct ClusterUpdateStatus: Hashable, Described {
    /// Remaining nodes. While the update is in progress, the first one is being updated.
    public var nodes: [NodeName]
    public var isUnderWay: Bool
    /// Why the update stopped before all nodes were updated.
    public var problem: String?
    /// ID of the newest event. Later events report the progress.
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
