/// A node's heartbeat on a volume. It changes with every write, as long as the node is alive and may write there.
public struct StorageHeartbeat: Hashable, Sendable {
    /// The state of a node's VMs. The raw values are stored on the volume.
    public enum Condition: UInt32, Hashable, Sendable, Codable, CaseIterable {
        /// VMs are running, or their state is unknown.
        case running = 0
        /// No VM is running.
        case idle = 1
        /// VMs are running, but none of their networks has a link.
        case networkLost = 2
    }

    /// Random for each start of the writer, so that a restarted counter is not mistaken for a stopped one.
    public var incarnation: UInt64
    /// Increases with every write.
    public var counter: UInt64
    /// The node reports it only while it has no quorum.
    public var condition: Condition
    /// The heartbeat timeout from which the writer derives its lease. An isolated node does not learn of a change to the setting.
    public var timeout: Duration

    /// The number of nodes whose heartbeats fit on a volume.
    public static let slotCount = 896

    /// Creates a heartbeat.
    public init(incarnation: UInt64, counter: UInt64, condition: Condition, timeout: Duration = HeartbeatTiming.timeout) {
        self.incarnation = incarnation
        self.counter = counter
        self.condition = condition
        self.timeout = timeout
    }
}

/// The timing of storage heartbeats. Docs/decisions/0043-storage-heartbeat.md derives it.
public enum HeartbeatTiming {
    /// Between two writes, and between two reads.
    public static let interval = Duration.milliseconds(250)
    /// How long a node without quorum may run its VMs after it sent a heartbeat that succeeded, with the default timeout.
    public static let lease = Duration.seconds(2)
    /// The default of ``ClusterState/heartbeatTimeout``. It exceeds the lease by a tenth, for clocks of different speed.
    public static let timeout = lease * 11 / 10
    /// The minimum timeout for a node that is known to be isolated. Its VMs are paused meanwhile, which is better than a reboot.
    public static let isolatedTimeout = Duration.seconds(10)
    /// How long a failover must promise to help before a live node is fenced. Ports of a switch do not return together.
    public static let failoverDelay = Duration.seconds(15)

    /// The lease that belongs to a heartbeat timeout.
    public static func lease(for timeout: Duration) -> Duration { timeout * 10 / 11 }
}
