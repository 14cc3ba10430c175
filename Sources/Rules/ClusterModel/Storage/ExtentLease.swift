import Foundation

/// A record that a node may have I/O on some extents. Leased space is not allocated again, even after it was freed.
///
/// A lease has no time limit. It ends when its node releases it, is fenced or is evicted (decision 0059).
public struct ExtentLease: Hashable, Sendable, Codable {
    /// The node that holds the lease.
    public var node: NodeID
    /// The ID of the node's request, or the UUID of the VM that had the extents.
    public var id: UUID
    /// The log entry that created the lease. A delayed release therefore cannot match a later lease.
    public var index: UInt64
    /// The leased space.
    public var extents: [Extent]
    /// True if the node is discarding the space.
    @OmittedIfFalse public var isDiscard = false

    /// Creates a lease.
    public init(node: NodeID, id: UUID, index: UInt64, extents: [Extent]) {
        (self.node, self.id, self.index, self.extents) = (node, id, index, extents)
    }
}

/// A change of the extent leases. Cases and labels are part of the log format.
public enum LeaseChange: Hashable, Sendable, Codable {
    /// Rejected unless all extents are allocated. Safe to repeat.
    case acquire(node: NodeID, id: UUID, extents: [Extent])
    /// The node's I/O on these leases has ended. Safe to repeat.
    case release(leases: [ExtentLease])
    /// Leases free space for temporary data. Rejected if a part of it is allocated. Safe to repeat.
    case reserve(node: NodeID, id: UUID, extent: Extent)
    /// Leases a part of ``ClusterState/pendingDiscards`` that has no other lease. Safe to repeat.
    case beginDiscard(node: NodeID, id: UUID, extent: Extent)
    /// Removes space from ``ClusterState/pendingDiscards``. Safe to repeat.
    case endDiscard(extents: [Extent])
}
