import ClusterAPI
import ClusterModel
import NodeContext

extension MachinePart {
    /// The cluster configuration for a decision about a replicated VM. Fails without quorum.
    nonisolated func currentState() async throws(APIError) -> ClusterState {
        try registry.requireReplication(or: error(.refused, "Replication is not available with a fixed list of nodes."))
        try await requireQuorum(to: "work on a replicated VM")
        guard let state = await registry.state else { throw error(.unreachable, "The cluster configuration is not available on \(node).") }
        return state
    }
}
