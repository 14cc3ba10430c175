import ClusterModel

/// Keeps a node's VMs running while its volumes stall and Corosync forms a new ring. Times are on the node's monotonic clock.
///
/// A node that grants a lease commits nothing in a ring without the holder until the lease has expired. Every quorum includes a node of
/// every majority, so the cluster cannot give up a node that has leases from a majority.
public struct PeerLease: Hashable, Sendable {
    /// How long a grant is valid after it was requested. Corosync takes longer to replace a ring, so a grant to a dead node delays nothing.
    public static let duration = Duration.milliseconds(1_500)

    /// When the last successful request to each node was sent.
    private var received: [NodeID: Duration] = [:]
    /// When this node last granted a lease to each node.
    private var granted: [NodeID: Duration] = [:]
    private let restartedAt: Duration?

    /// - Parameter restartedAt: The start of a service whose predecessor may have granted leases; nil after a boot.
    public init(restartedAt: Duration? = nil) { self.restartedAt = restartedAt }

    /// Records a grant that this node has received, including one from itself.
    public mutating func renew(by node: NodeID, requestedAt time: Duration) { received[node] = max(received[node] ?? time, time) }

    /// Until when this node has grants from a majority of each vote table that may be in force; nil if it never had.
    public func end(tables: [VoteTable]) -> Duration? {
        let start = received.values.sorted(by: >).first { time in
            RingQuorum.holds(votequorum: false, ring: received.filter { $0.value >= time }.keys, tables: tables)
        }
        return start.map { $0 + Self.duration }
    }

    /// Grants a lease to a node that is up and in this node's last ring.
    ///
    /// - Returns: Whether the lease was granted.
    public mutating func grant(to node: NodeID, ring: [NodeID], in state: ClusterState, at now: Duration) -> Bool {
        guard ring.contains(node), state.nodes[node]?.presence == .up else { return false }
        granted[node] = now
        return true
    }

    /// Whether this node must wait before it takes part in the log of a ring. A tenth is added for clocks of different speed.
    public func blocks(ring: [NodeID], in state: ClusterState, at now: Duration) -> Bool {
        state.nodes.values.contains { node in
            guard node.presence == .up, !ring.contains(node.id), let time = granted[node.id] ?? restartedAt else { return false }
            return now < time + Self.duration * 11 / 10
        }
    }
}
