/// The destination that the placement rules select for a migration.
public struct BestNode: Hashable, Sendable, Codable {
    /// The destination.
    public var node: NodeName
    /// Why this node ranks first.
    public var reason: String

    /// Creates a selection.
    public init(node: NodeName, reason: String) { (self.node, self.reason) = (node, reason) }
}
