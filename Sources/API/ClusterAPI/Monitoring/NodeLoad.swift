import ClusterModel

/// How busy a node was in the last two seconds, and each machine that it runs.
public struct NodeLoad: Hashable, Described {
    public var node: NodeName
    /// CPU utilization of the node, from 0 to 1.
    public var cpu: Double
    /// The number of logical CPUs.
    public var cpuCount = 0
    public var memoryBytes: UInt64
    /// Memory that is not available to new programs: `MemTotal` minus `MemAvailable` (proc(5)).
    public var memoryUsedBytes: UInt64
    /// CPU utilization for each of the last 60 minutes, newest last. Shorter if the node service started recently.
    public var history: [Double]
    /// VMs that are running on the node, sorted by name.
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
public struct MachineLoad: Hashable, Described {
    public var name: VMName
    /// Utilization of the vCPUs, from 0 to 1.
    public var cpu: Double
    /// Disk read rate.
    public var readBytesPerSecond: UInt64
    public var writeBytesPerSecond: UInt64
    /// Network traffic that the guest receives.
    public var receivedBytesPerSecond: UInt64
    public var sentBytesPerSecond: UInt64
    /// Memory that the guest reports as used, or else the host memory of the VM, up to its size.
    public var memoryUsedBytes: UInt64 = 0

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
