/// What would happen to the VMs if some nodes lost power now.
public struct FailureForecast: Hashable, Sendable, Codable {
    /// The nodes that are assumed to fail.
    public var failedNodes: [NodeName]
    /// Whether the remaining nodes would have quorum.
    public var hasQuorum: Bool
    /// The effect on the cluster. It names no VMs.
    public var summary: String
    /// The effect on each VM, sorted by name.
    public var machines: [VMForecast]

    /// Creates a forecast.
    public init(failedNodes: [NodeName], hasQuorum: Bool, summary: String, machines: [VMForecast]) {
        self.failedNodes = failedNodes
        self.hasQuorum = hasQuorum
        self.summary = summary
        self.machines = machines
    }
}

/// The effect of a node failure on one VM.
public struct VMForecast: Hashable, Sendable, Codable {
    /// The possible effects, the most severe first.
    public enum Outcome: String, Hashable, Sendable, Codable, CaseIterable {
        /// The VM fails and does not restart.
        case down
        /// The VM is paused until its node has quorum again.
        case pauses
        /// The VM fails and restarts on another node.
        case restarts
        /// The VM keeps running on its node.
        case stays
        /// The VM is already stopped.
        case stopped
    }

    /// The VM.
    public var name: VMName
    /// Its current owner.
    public var node: NodeName
    /// What happens to the VM.
    public var outcome: Outcome
    /// The node on which the VM restarts.
    public var destination: NodeName?
    /// Why the VM stays down, or what delays its restart.
    public var reason: String?

    /// Creates the forecast for one VM.
    public init(name: VMName, node: NodeName, outcome: Outcome, destination: NodeName? = nil, reason: String? = nil) {
        self.name = name
        self.node = node
        self.outcome = outcome
        self.destination = destination
        self.reason = reason
    }
}
