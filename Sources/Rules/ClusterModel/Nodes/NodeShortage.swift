/// Machines that would stay down if a node were lost now.
public struct NodeShortage: Hashable, Sendable, Codable {
    public var node: NodeName
    /// Those of the highest priority, at most ``longestList``.
    public var machines: [VMName]
    /// How many there are.
    public var count: Int
    /// Why no other node can run the first of these VMs; nil if only memory is missing.
    public var reason: String?
    public static let longestList = 10

    public init(node: NodeName, machines: [VMName], count: Int, reason: String? = nil) {
        self.reason = reason
        self.node = node
        self.machines = machines
        self.count = count
    }
}
