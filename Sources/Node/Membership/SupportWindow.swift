import ClusterModel
import ClusterRules

/// The releases that this one runs beside: itself and the previous release (decision 0139).
public enum SupportWindow {
    /// The release that has ``ClusterCoding/oldestSupportedLevel``.
    public static let oldestRelease = "0.5.0"

    /// Why a node does nothing while the configuration is below the oldest supported level.
    public static let levelPending =
        "The cluster configuration was written by a release before Apus \(oldestRelease). It is upgraded when the cluster has quorum, "
        + "and apusd runs on every node that runs Corosync."

    /// Why this release does not work with a peer; nil if it does.
    ///
    /// - Parameters:
    ///   - peer: The subject of the message, such as "Node n2".
    ///   - level: The highest configuration level that the peer supports.
    public static func refusal(of peer: String, level: Int) -> String? {
        guard level < ClusterCoding.oldestSupportedLevel else { return nil }
        return "\(peer) runs a release before Apus \(oldestRelease), which this release does not support. Update all nodes to "
            + "\(oldestRelease) first. Alternatively, stop all nodes, and update them before you start any. See upgrading.md."
    }

    /// Whether a configuration is below the oldest supported level.
    public static func excludes(_ state: ClusterState) -> Bool {
        state.identity != nil && !state.hasLevel(ClusterCoding.oldestSupportedLevel)
    }

    /// The command that raises a configuration to the oldest supported level; nil while a node of the ring may not support it.
    ///
    /// Nodes outside the ring do not count, so a failed node cannot block the upgrade. It is fenced afterward like any other.
    static func levelRise(ring: [NodeID], levels: [NodeID: Int]) -> ClusterCommand? {
        let oldest = ClusterCoding.oldestSupportedLevel
        return ring.allSatisfy { levels[$0] ?? 1 >= oldest } ? .raiseLevel(level: oldest) : nil
    }

    /// The members of the group that replicate the log.
    ///
    /// An unsupported release stores entries that it cannot apply, so it could become a leader that fences no node and restarts no VM.
    /// All other members must leave it out at the same message. So each must have announced a level, and none may run Apus 0.5.0.
    ///
    /// - Parameter levels: The levels that were announced since the group last changed.
    static func logMembers(among members: [GroupMember], levels: [NodeID: Int]) -> [GroupMember] {
        let announced = members.compactMap { levels[$0.node] }
        guard announced.count == members.count, !announced.contains(ClusterCoding.oldestSupportedLevel) else { return members }
        return zip(members, announced).filter { $1 >= ClusterCoding.oldestSupportedLevel }.map(\.0)
    }
}
