import ClusterModel
public import Foundation

/// One line for whoever keeps a copy of the cluster: everything at first, then only what is different from the line before.
public struct ClusterChanges: Hashable, Described {
    public var cluster: ClusterStatusReport?
    public var nodes: [NodeStatus]?
    public var machines: [VMStatus]?
    public var disks: [SharedDiskStatus]?
    public var tasks: [ClusterTask]?
    public var load: [NodeLoad]?
    /// New events, oldest first.
    public var events: [ClusterEvent]?
    /// Objects that no longer exist.
    public var gone: Gone?

    /// What is not there any more.
    public struct Gone: Hashable, Sendable, Codable {
        public var machines: [VMName]?
        public var disks: [DiskID]?
        public var tasks: [UUID]?
        public init(machines: [VMName]? = nil, disks: [DiskID]? = nil, tasks: [UUID]? = nil) {
            self.machines = machines
            self.disks = disks
            self.tasks = tasks
        }
    }

    public init(
        cluster: ClusterStatusReport? = nil, nodes: [NodeStatus]? = nil, machines: [VMStatus]? = nil, disks: [SharedDiskStatus]? = nil,
        tasks: [ClusterTask]? = nil, load: [NodeLoad]? = nil, events: [ClusterEvent]? = nil, gone: Gone? = nil
    ) {
        self.cluster = cluster
        self.nodes = nodes
        self.machines = machines
        self.disks = disks
        self.tasks = tasks
        self.load = load
        self.events = events
        self.gone = gone
    }
}

/// What a migration would cost to each node that could take the machine.
public struct PlanMigrationsRequest: Hashable, Described {
    public var kind: MigrationKind
    public init(kind: MigrationKind) { self.kind = kind }
}
public struct DestinationPlan: Hashable, Described {
    public var node: NodeName
    /// Absent if no estimate is available.
    public var plan: MigrationPlan?
    /// Why no estimate is available.
    public var refusal: String?
    public init(node: NodeName, plan: MigrationPlan?, refusal: String?) {
        self.node = node
        self.plan = plan
        self.refusal = refusal
    }
}
