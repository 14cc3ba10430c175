import ClusterAPI
import ClusterModel
import MachineRules
import NodeContext

extension VMHandle {
    /// Rejects an operation that would change a replica or copy its disks in an inconsistent state.
    ///
    /// - Parameter action: Completes the sentence "You cannot … here", such as "clone it".
    func requireNoStandby(to action: String) async throws(APIError) {
        guard let state = await registry.state, let replication = state.machines[name]?.replication, !replication.role.mayRun else {
            return
        }
        let site = state.siteName(replication.site)
        let cause = replication.role == .replica ? "\(name) is a replica of a VM at site \(site)" : "Site \(site) has taken over \(name)"
        throw error(.refused, "\(cause), so you cannot \(action) here. Run the command at site \(site).")
    }

    /// Runs an operation that moves or frees the extents of the VM. If the VM is a replica, uploads and readers stop first.
    func suspendingReplica(_ body: @Sendable () async throws -> Void) async throws(APIError) {
        if await registry.state?.machines[name]?.isStandby == true {
            return try await replicas.exclusively(stored.machine.definition.id, "Changing \(name)") { _ in try await body() }
        }
        do { try await body() } catch { throw translate(error, while: "Changing \(name)") }
    }

    /// Takes the operation lock for the holder of a ``ReplicaAccess``. The timeout is short, because a failover takes the two locks in
    /// the opposite order.
    func withReplicaLock(_ body: @Sendable () async throws -> Void) async throws(APIError) {
        try await withOperationLock(for: .discard, within: .seconds(2)) { () async throws(APIError) in
            do { try await body() } catch { throw translate(error, while: "Updating the replica \(name)") }
        }
    }
}
