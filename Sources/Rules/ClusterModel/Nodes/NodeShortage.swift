/// Machines that would stay down if a node were lost now.
public struct NodeShortage: Hashable, Sendable, Codable {
    public var node: NodeName
    /// The VMs with the highest priority, at most ``longestList``.
    public var machines: [VMName]
    /// Total number of VMs.
    public var count: Int
    /// Why no other node can run the first of these VMs. Absent if the only cause is insufficient memory.
    public var reason: String?
    public static let longestList = 10

    public init(node: NodeName, machines: [VMName], count: Int, reason: String? = nil) {
        self.reason = reason
        self.node = node
        self.machines = machines
        self.count = count
    }
}

/// Why a VM would not restart on another node if its node failed now.
public struct FailoverObstacle: Hashable, Sendable, Codable {
    /// The kind of obstacle, for programs.
    public enum Cause: String, Hashable, Sendable, Codable, CaseIterable {
        /// Automatic restart is off, or the VM has reached its failover limit.
        case policy
        /// No other available node is among its possible owners.
        case possibleOwners = "possible-owners"
        /// No other node has its CPU, machine type or networks.
        case incompatible
        /// No other node is available with enough free memory.
        case capacity
    }

    /// The VM that would stay down.
    public var machine: VMName
    /// The kind of obstacle.
    public var cause: Cause
    /// The explanation of the placement rule.
    public var reason: String

    /// Creates the verdict for one VM.
    public init(machine: VMName, cause: Cause, reason: String) { (self.machine, self.cause, self.reason) = (machine, cause, reason) }
}
