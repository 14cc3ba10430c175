import ClusterAPI
import ClusterModel
import NodeContext
import VMRuntime

/// What the parts of this module share: the VMs of the node, and the state of replication.
struct SiteRuntime: Sendable {
    let tools: MachineTools
    let state: SiteState
}

/// A part of the node that works with a second site.
protocol SitePart: MachinePart {
    nonisolated var runtime: SiteRuntime { get }
}

extension SitePart {
    nonisolated var tools: MachineTools { runtime.tools }
    nonisolated var sender: ReplicationSender { runtime.state.sender }
    nonisolated var contacts: SiteContacts { runtime.state.contacts }
    nonisolated var replicaTable: ReplicaTable { runtime.state.replicaTable }
    nonisolated var replicas: ReplicaStorage { ReplicaStorage(runtime: runtime) }

    /// The cluster configuration for a decision about a replicated VM. Fails without quorum.
    nonisolated func currentState() async throws(APIError) -> ClusterState {
        try await requireQuorum(to: "work on a replicated VM")
        guard let state = await registry.state else { throw error(.unreachable, "The cluster configuration is not available on \(node).") }
        return state
    }
}
