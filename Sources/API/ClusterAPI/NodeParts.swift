/// The components of a node that answer API requests.
public struct NodeParts: Sendable {
    /// VMs, migrations and images.
    public var machines: any MachineOperations
    /// Grows, drains and removes volumes.
    public var volumes: any VolumeOperations
    /// Load, metrics and the task list.
    public var monitoring: any MonitoringOperations & TaskOperations
    /// Updates the host.
    public var host: any HostOperations
    /// Collects support bundles.
    public var support: any SupportOperations
    /// With a fixed list of nodes, these components reject almost all requests.
    public var replicated: Replicated

    /// Combines separate components.
    public init(
        machines: any MachineOperations, volumes: any VolumeOperations, monitoring: any MonitoringOperations & TaskOperations,
        host: any HostOperations, support: any SupportOperations, replicated: Replicated
    ) {
        self.machines = machines
        self.volumes = volumes
        self.monitoring = monitoring
        self.host = host
        self.support = support
        self.replicated = replicated
    }

    /// Uses one component for all requests.
    public init(_ node: some NodeOperations) {
        self.init(machines: node, volumes: node, monitoring: node, host: node, support: node, replicated: Replicated(node))
    }
}

extension NodeParts {
    /// The components that need a replicated configuration.
    public struct Replicated: Sendable {
        /// Membership, quorum, fencing and maintenance.
        public var cluster: any ClusterOperations
        /// Users, API tokens and single sign-on.
        public var users: any UserOperations
        /// Backups and restores.
        public var backups: any AllBackupOperations
        /// VM networks.
        public var networks: any NetworkOperations
        /// Notification receivers.
        public var notifications: any NotificationOperations

        /// Combines separate components.
        public init(
            cluster: any ClusterOperations, users: any UserOperations, backups: any AllBackupOperations, networks: any NetworkOperations,
            notifications: any NotificationOperations
        ) {
            self.cluster = cluster
            self.users = users
            self.backups = backups
            self.networks = networks
            self.notifications = notifications
        }

        /// Uses one component for all requests.
        public init(_ node: some ReplicatedOperations) {
            self.init(cluster: node, users: node, backups: node, networks: node, notifications: node)
        }
    }
}
