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
    /// The sources whose data is out of date. The list replaces the previous one. Absent if it is unchanged.
    public var delayed: [Delay]?

    /// A part of the cluster state that the node reads on its own schedule.
    public enum Source: String, Hashable, CaseIterable, Described {
        case cluster, nodes, machines, disks, tasks, load, events

        /// The name in the API description.
        public static var schemaName: String? { "ChangeSource" }
    }

    /// A source that does not respond in time, or whose last query has failed.
    public struct Delay: Hashable, Described {
        /// The source.
        public var source: Source
        /// Age of its data in seconds. If it has sent no data yet, the time since the first query.
        public var ageSeconds: Int

        /// The name in the API description.
        public static var schemaName: String? { "SourceDelay" }

        /// Describes a delay.
        public init(source: Source, ageSeconds: Int) { (self.source, self.ageSeconds) = (source, ageSeconds) }
    }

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
        tasks: [ClusterTask]? = nil, load: [NodeLoad]? = nil, events: [ClusterEvent]? = nil, gone: Gone? = nil, delayed: [Delay]? = nil
    ) {
        self.delayed = delayed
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
