import ClusterModel

public struct FencingReport: Hashable, Described {
    /// All fencing levels, in the order in which they are tried.
    public var order: [FencingLevel]
    /// The revision of the order.
    public var revision: Revision?
    /// Sorted by name.
    public var nodes: [Node]
    public init(order: [FencingLevel], nodes: [Node]) {
        self.order = order
        self.nodes = nodes
    }

    public struct Node: Hashable, Sendable, Codable {
        public var name: NodeName
        /// Absent if the node has no fence device.
        public var agent: String?
        public var options: [String: String]
        /// Whether a password is set. The password is never returned.
        public var hasPassword: Bool
        /// The revision of the fence device.
        public var revision: Revision?
        /// Seconds without quorum after which the node's watchdog resets it. Absent if the watchdog is disabled.
        public var watchdogSeconds: Int?
        /// True if the watchdog is precise, so that a fence waits for one timeout instead of two.
        @OmittedIfFalse public var isWatchdogPrecise = false
        public init(name: NodeName, agent: String?, options: [String: String], hasPassword: Bool, watchdogSeconds: Int? = nil) {
            self.name = name
            self.agent = agent
            self.options = options
            self.hasPassword = hasPassword
            self.watchdogSeconds = watchdogSeconds
        }
    }
}

public struct FencingOrderRequest: Hashable, Described {
    /// Fencing levels to try first. The remaining levels follow in their default order.
    public var order: [FencingLevel]
    public init(order: [FencingLevel]) { self.order = order }
}

public struct FenceDeviceRequest: Hashable, Described {
    /// Replaces the current fence device. Absent to remove it.
    public var device: FenceDevice?
    public init(device: FenceDevice?) { self.device = device }
}

public struct FenceAgentFacts: Hashable, Described {
    public var options: [String]
    public init(options: [String]) { self.options = options }
}

/// What one node hears from a fence device.
public struct FenceDeviceAnswer: Hashable, Described {
    /// Node that queried the fence device.
    public var node: NodeName
    /// Whether the node that the device controls is powered on. Absent if unknown.
    public var isOn: Bool?
    public var problem: String?
    public init(node: NodeName, isOn: Bool?, problem: String?) {
        self.node = node
        self.isOn = isOn
        self.problem = problem
    }
}
