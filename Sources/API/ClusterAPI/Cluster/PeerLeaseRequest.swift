import ClusterModel

/// Asks a node not to continue without the sender for a short time.
public struct PeerLeaseRequest: Hashable, Described {
    /// The sender.
    public var node: NodeID
    /// The version of the newest vote table that the sender knows.
    public var votesVersion: UInt64

    /// Creates a request.
    public init(node: NodeID, votesVersion: UInt64) {
        self.node = node
        self.votesVersion = votesVersion
    }
}
