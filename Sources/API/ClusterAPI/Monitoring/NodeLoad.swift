import ClusterModel

/// How busy a node was in the last two seconds, and each machine that it runs.
public struct NodeLoad: Hashable, Sendable, Codable {
    public var node: NodeName
    /// The part of all its processors that was in use: 0 to 1.
    public var cpu: Double
    /// The number of logical CPUs; nil from an older version.
    public var cpuCount: Int?
    public var memoryBytes: UInt64
    /// What a new program could not have: `MemTotal` less `MemAvailable` (proc(5)).
    public var memoryUsedBytes: UInt64
    /// ``cpu`` of each of the last 60 minutes, the newest last; fewer where the node service runs for less.
    public var history: [Double]
    /// Those that run here and belong here, sorted by name.
    public var machines: [MachineLoad]

    public init(node: NodeName, cpu: Double, memoryBytes: UInt64, memoryUsedBytes: UInt64, history: [Double], machines: [MachineLoad]) {
        self.node = node
        self.cpu = cpu
        self.memoryBytes = memoryBytes
        self.memoryUsedBytes = memoryUsedBytes
        self.history = history
        self.machines = machines
    }
}

/// How busy a machine was in the last two seconds.
public struct MachineLoad: Hashable, Sendable, Codable {
    public var name: VMName
    /// What its QEMU took of the host's processors, by its number of vCPUs: 0 to 1.
    public var cpu: Double
    /// From its disks. Zero with a fixed list of nodes, where nobody counts: each QEMU has sessions of its own to the SAN.
    public var readBytesPerSecond: UInt64
    public var writeBytesPerSecond: UInt64
    /// By the guest, from its networks.
    public var receivedBytesPerSecond: UInt64
    public var sentBytesPerSecond: UInt64

    public init(
        name: VMName, cpu: Double, readBytesPerSecond: UInt64, writeBytesPerSecond: UInt64, receivedBytesPerSecond: UInt64,
        sentBytesPerSecond: UInt64
    ) {
        self.name = name
        self.cpu = cpu
        self.readBytesPerSecond = readBytesPerSecond
        self.writeBytesPerSecond = writeBytesPerSecond
        self.receivedBytesPerSecond = receivedBytesPerSecond
        self.sentBytesPerSecond = sentBytesPerSecond
    }
}
