/// A move that would use the nodes more evenly.
public struct BalanceMove: Hashable, Sendable, Codable {
    public var machine: VMName
    public var from: NodeName
    public var to: NodeName
    /// Why the VM is migrated.
    public var reason: String
    public init(machine: VMName, from: NodeName, to: NodeName, reason: String) {
        self.machine = machine
        self.from = from
        self.to = to
        self.reason = reason
    }
}
