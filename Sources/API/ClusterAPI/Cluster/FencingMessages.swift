import ClusterModel

public struct FencingReport: Hashable, Sendable, Codable {
    /// Every level, the first that is tried first.
    public var order: [FencingLevel]
    /// The revision of the order.
    public var revision: Revision?
    /// By name.
    public var nodes: [Node]
    public init(order: [FencingLevel], nodes: [Node]) {
        self.order = order
        self.nodes = nodes
    }

    public struct Node: Hashable, Sendable, Codable {
        public var name: NodeName
        /// nil when nothing can switch it off.
        public var agent: String?
        public var options: [String: String]
        public var hasPassword: Bool
        /// The revision of the fence device.
        public var revision: Revision?
        /// Its own watchdog resets it when it is without quorum for so long; nil: it does not.
        public var watchdogSeconds: Int?
        public init(name: NodeName, agent: String?, options: [String: String], hasPassword: Bool, watchdogSeconds: Int? = nil) {
            self.name = name
            self.agent = agent
            self.options = options
            self.hasPassword = hasPassword
            self.watchdogSeconds = watchdogSeconds
        }
    }
}

public struct FencingOrderRequest: Hashable, Sendable, Codable {
    /// Levels that are not named follow in their usual order.
    public var order: [FencingLevel]
    public init(order: [FencingLevel]) { self.order = order }
}

public struct FenceDeviceRequest: Hashable, Sendable, Codable {
    /// In place of the one before, with all that belonged to it; nil: there is none any more.
    public var device: FenceDevice?
    public init(device: FenceDevice?) { self.device = device }
}

public struct FenceAgentFacts: Hashable, Sendable, Codable {
    public var options: [String]
    public init(options: [String]) { self.options = options }
}

/// What one node hears from a fence device.
public struct FenceDeviceAnswer: Hashable, Sendable, Codable {
    /// The node that asked.
    public var node: NodeName
    /// Whether the node behind the device has power; nil when it is not told.
    public var isOn: Bool?
    public var problem: String?
    public init(node: NodeName, isOn: Bool?, problem: String?) {
        self.node = node
        self.isOn = isOn
        self.problem = problem
    }
}
