import ClusterModel

extension ClusterState {
    /// Whether a node can receive a VM that needs a new node. A quarantined node can, as the last choice.
    ///
    /// Optional migrations, such as balancing and failback, use ``ClusterNode/takesMachines`` instead.
    public func acceptsVMs(_ id: NodeID) -> Bool {
        guard let node = nodes[id] else { return false }
        return node.takesMachines || node.state == .quarantined
    }

    /// Selects the nodes that accept VMs, and marks the quarantined ones so that placement ranks them last.
    public func destinations(among facts: [NodeID: NodeFacts]) -> [NodeID: NodeFacts] {
        var destinations = facts.filter { acceptsVMs($0.key) }
        for id in destinations.keys { destinations[id]?.isQuarantined = nodes[id]?.quarantinedAt != nil }
        return destinations
    }

    /// Explains the quarantine of a node and how it ends.
    func quarantineWarning(about node: NodeName) -> String {
        "\(node) failed three times within an hour and is quarantined. It receives only VMs that no other node can run, until it has "
            + "been up for \(QuarantineTimer.stableMinutes) minutes. To end the quarantine now, run: apus node resume \(node)"
    }
}

/// Measures how long each quarantined node has been up without interruption.
///
/// It uses the leader's monotonic clock, so a change of the system time has no effect. A new leader starts the period again.
public struct QuarantineTimer: Sendable {
    /// How long a node must stay up before its quarantine ends. Events store the value, so a change needs a new configuration level.
    public static let stableMinutes = 60

    private struct Uptime {
        /// Reveals a failure between two observations.
        var lossIndex: UInt64?
        var since: Duration
    }
    private var uptimes: [NodeID: Uptime] = [:]

    public init() {}

    /// Observes the nodes, and returns a command for each quarantine that is due to end.
    public mutating func observe(_ state: ClusterState, at now: Duration) -> [ClusterCommand] {
        uptimes = state.nodes.filter { $0.value.quarantinedAt != nil && $0.value.presence == .up }.mapValues { node in
            uptimes[node.id].flatMap { $0.lossIndex == node.lossIndex ? $0 : nil } ?? Uptime(lossIndex: node.lossIndex, since: now)
        }
        return uptimes.filter { now - $0.value.since >= .seconds(Self.stableMinutes * 60) }.sorted { $0.key < $1.key }
            .map { .endQuarantine(node: $0.key, loss: $0.value.lossIndex) }
    }
}
