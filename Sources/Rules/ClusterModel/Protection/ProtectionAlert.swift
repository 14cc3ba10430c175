import Foundation

/// Identifies a protection or a redundant component whose loss is recorded as an event.
public struct ProtectionAlert: Hashable, Sendable, Codable, Comparable {
    public var kind: ProtectionProblem.Kind
    /// The VM that has lost a protection.
    public var vm: UUID?
    /// The node that has lost a component.
    public var node: NodeID?
    /// The name of the volume, network or interface.
    public var item: String?

    /// Identifies a protection of a VM, wherever the VM runs.
    public init(_ kind: ProtectionProblem.Kind, vm: UUID) { (self.kind, self.vm) = (kind, vm) }

    /// Identifies a component of a node.
    public init(_ kind: ProtectionProblem.Kind, node: NodeID, item: String? = nil) {
        (self.kind, self.node, self.item) = (kind, node, item)
    }

    public static func < (left: Self, right: Self) -> Bool {
        if left.kind != right.kind { return left.kind < right.kind }
        if let first = left.vm, let second = right.vm { return first < second }
        return (left.node?.rawValue ?? 0, left.item ?? "") < (right.node?.rawValue ?? 0, right.item ?? "")
    }
}

/// A change of ``ClusterState/protectionAlerts``.
public struct ProtectionChange: Hashable, Sendable, Codable {
    /// Alerts to raise, with one event.
    public var lost: [ProtectionAlert]
    /// Alerts to clear, with one event.
    public var restored: [ProtectionAlert]
    /// Alerts to clear without an event, because their subject was removed.
    public var obsolete: [ProtectionAlert]
    /// The cause of the loss.
    public var reason: String?
    /// The labels of the volumes that no node can reach because of this loss; nil for none.
    public var unreachableVolumes: [String]?

    /// Creates a change.
    public init(lost: [ProtectionAlert] = [], restored: [ProtectionAlert] = [], obsolete: [ProtectionAlert] = [], reason: String? = nil) {
        (self.lost, self.restored, self.obsolete, self.reason) = (lost, restored, obsolete, reason)
    }
}
