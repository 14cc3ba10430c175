/// What a node knows of itself, before and after it is a member: the local form of `/etc/apus/node.yaml`.
///
/// It names no cluster and no other node. Those stand in the replicated configuration, once the node has joined one.
public struct NodeSettings: Hashable, Sendable, Codable {
    public var node: NodeName
    public var addresses: LocalAddresses
    /// TCP port of the API on the first cluster address.
    public var apiPort = 7060
    public var san: SANConfiguration?
    public var directories = NodeDirectories()
    /// The system user whose groups machines have, above all `kvm`, and that QEMU runs as where it is only asked or tested.
    public var machineUser = "apus-qemu"
    /// The users that machines run as, each as one of its own.
    public var machineIDs = UserIDRange.standard
    /// Migrations that this node sends at a time; more wait.
    public var outgoingMigrations: Int?
    /// Migrations that this node receives at a time; more wait.
    public var incomingMigrations: Int?
    /// The parallel connections of one outgoing migration. nil derives the number from the CPU count.
    public var migrationConnections: Int?
    /// nil: the host has none, or it is not the cluster's to use.
    public var watchdog: WatchdogSettings?
    public var console = ConsoleSettings()
    /// Whether VMs run under KVM or are emulated.
    public var acceleration = AccelerationSetting.auto
    /// Whether VMs under KVM use vhost-net where the host provides it.
    public var vhostNet = true
    /// The most memory that the node commits to VMs; nil for all memory except the host's reserve.
    public var vmMemory: MemorySize?
    /// Whether the kernel enforces the assigned size of VMs with dynamic memory.
    public var memoryLimits = true

    public init(node: NodeName, addresses: LocalAddresses, san: SANConfiguration?) {
        self.node = node
        self.addresses = addresses
        self.san = san
    }

    /// Written by hand, so that a file need only say what differs from the defaults.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        node = try container.decode(NodeName.self, forKey: .node)
        addresses = try container.decode(LocalAddresses.self, forKey: .addresses)
        apiPort = try container.decodeIfPresent(Int.self, forKey: .apiPort) ?? apiPort
        san = try container.decodeIfPresent(SANConfiguration.self, forKey: .san)
        directories = try container.decodeIfPresent(NodeDirectories.self, forKey: .directories) ?? directories
        machineUser = try container.decodeIfPresent(String.self, forKey: .machineUser) ?? machineUser
        machineIDs = try container.decodeIfPresent(UserIDRange.self, forKey: .machineIDs) ?? machineIDs
        outgoingMigrations = try container.decodeIfPresent(Int.self, forKey: .outgoingMigrations)
        incomingMigrations = try container.decodeIfPresent(Int.self, forKey: .incomingMigrations)
        migrationConnections = try container.decodeIfPresent(Int.self, forKey: .migrationConnections)
        watchdog = try container.decodeIfPresent(WatchdogSettings.self, forKey: .watchdog)
        console = try container.decodeIfPresent(ConsoleSettings.self, forKey: .console) ?? console
        acceleration = try container.decodeIfPresent(AccelerationSetting.self, forKey: .acceleration) ?? acceleration
        vhostNet = try container.decodeIfPresent(Bool.self, forKey: .vhostNet) ?? vhostNet
        vmMemory = try container.decodeIfPresent(MemorySize.self, forKey: .vmMemory)
        memoryLimits = try container.decodeIfPresent(Bool.self, forKey: .memoryLimits) ?? memoryLimits
    }

    /// The name and the addresses by which other nodes reach this one.
    public var ownAddress: NodeAddress { NodeAddress(name: node, cluster: addresses.cluster, migration: addresses.migration) }
}

/// The IP addresses of a node, by network, as its administrator writes them.
public struct LocalAddresses: Hashable, Sendable, Codable {
    /// On the cluster network: the API, and Corosync's first ring.
    public var cluster: String
    /// On a second cluster network: Corosync's second ring. All nodes of a cluster have one, or none has.
    public var cluster2: String?
    /// On the migration network: memory streams.
    public var migration: String
    public init(cluster: String, cluster2: String? = nil, migration: String) {
        self.cluster = cluster
        self.cluster2 = cluster2
        self.migration = migration
    }
    /// As the cluster knows them.
    public var shared: NodeAddresses { NodeAddresses(rings: [cluster] + (cluster2.map { [$0] } ?? []), migration: migration) }
}
