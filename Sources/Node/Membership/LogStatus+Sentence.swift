import ClusterModel
import ClusterRules

extension LogStatus {
    /// What an administrator is told about the configuration's state on a node.
    ///
    /// - Parameter names: The name of a node.
    public func sentence(names: (NodeID) -> String) -> String {
        func list(_ nodes: [NodeID]) -> String { nodes.sorted().map(names).joined(separator: ", ") }
        var text =
            switch phase {
            case .apart: "Corosync is not running on this node, or is still starting."
            case .gathering(let missing):
                missing.isEmpty ? "The nodes are comparing their configuration logs." : "Waiting for a response from \(list(missing))."
            case .leftOut: "This node responded too late, so the other nodes excluded it. It is trying to rejoin."
            case .waitingForMajority(let present, let needed, let all, let missing, let witnessMissing):
                "\(present) of \(all) votes are present, \(needed) are needed. "
                    + lacking(missing.sorted().map(names), isWitnessMissing: witnessMissing)
            case .forcedElsewhere:
                "Quorum was forced on nodes that are now unreachable, and they have the current configuration. "
                    + "Bring one of them back, or force quorum again on this node."
            case .empty: "No reachable node has a copy of the cluster configuration."
            case .opening: "The nodes are synchronizing their copies of the cluster configuration."
            case .open(_, _, let behind):
                behind ? "The cluster has quorum. This node is catching up." : "The cluster has quorum and accepts changes."
            case .turnedAway: "This node is no longer a member of the cluster."
            case .epochsExhausted:
                "The epoch counter is exhausted, so a copy of the cluster configuration must be damaged. Report this as a bug."
            }
        if let storageFailure {
            text += " This node cannot write its copy of the configuration, so its vote does not count: \(storageFailure)"
        }
        if let witnessFailure { text += " The witness cannot be used: \(witnessFailure)" }
        return text
    }

    private func lacking(_ nodes: [String], isWitnessMissing: Bool) -> String {
        // Where the witness alone decides, no node can help it.
        guard lacksWitness, !nodes.isEmpty else {
            return "Missing: " + (nodes + (isWitnessMissing ? ["the witness"] : [])).joined(separator: ", ") + "."
        }
        return "Missing: " + nodes.joined(separator: ", ") + ". The witness is reachable, but its copy of the configuration is damaged, "
            + "not written yet, or encrypted with a newer key than this node has. Its vote counts when enough nodes are back to rewrite it."
    }
}
