/// What would happen to the VMs if some nodes lost power now.
public struct FailureForecast: Hashable, Sendable, Codable {
    /// The nodes that are assumed to fail.
    public var failedNodes: [NodeName]
    /// Whether the remaining nodes would have quorum.
    public var hasQuorum: Bool
    /// True if hasQuorum is false only because a fact is unknown.
    @OmittedIfFalse public var isQuorumUnknown = false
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
        /// The result depends on a fact that is unknown.
        case unknown
        /// The VM is paused until its node has quorum again.
        case pauses
        /// The VM fails and restarts on another node.
        case restarts
        /// The VM keeps running on its node.
        case stays
        /// The VM is already stopped.
        case stopped
    }

    /// Why a VM is not protected against the failure.
    public enum Cause: String, Hashable, Sendable, Codable, CaseIterable {
        /// The settings of the VM prevent an automatic restart.
        case policy
        /// No available node is among its possible owners.
        case possibleOwners = "possible-owners"
        /// The other nodes lack its CPU, machine type, networks or boot files.
        case incompatible
        /// The suitable nodes do not have enough free memory.
        case capacity
        /// The other nodes have no free device of one of its device mappings.
        case device
        /// No other node accepts VMs.
        case noNode = "no-node"
        /// The other nodes cannot access its volumes, or the VM restarts on a node whose access is incomplete.
        case storage
        /// The VM restarts on a node whose bridge has no working uplink.
        case network
        /// The other nodes cannot write to their system disks.
        case systemDisk = "system-disk"
        /// The remaining nodes have no quorum.
        case quorum
        /// The remaining nodes cannot fence the failed node.
        case fencing
        /// A necessary fact is unknown.
        case unknown
    }

    /// The VM.
    public var name: VMName
    /// Current owner.
    public var node: NodeName
    /// A VM that fails and does not restart is down. A VM that does not run now is stopped.
    public var outcome: Outcome
    /// The node on which the VM restarts.
    public var destination: NodeName?
    /// Why the VM stays down, or what delays its restart.
    public var reason: String?
    /// Why the VM is not protected. With the cause network, the VM restarts on a node whose uplink is down.
    public var cause: Cause?
    /// True if the guest continues on its standby instead of booting. The outcome is then restarts. Otherwise absent.
    @OmittedIfFalse public var keepsMemory = false

    /// Creates the forecast for one VM.
    public init(name: VMName, node: NodeName, outcome: Outcome, destination: NodeName? = nil, reason: String? = nil) {
        self.name = name
        self.node = node
        self.outcome = outcome
        self.destination = destination
        self.reason = reason
    }
}
