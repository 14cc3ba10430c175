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

    /// Runs work that moves or frees the extents of the VM, under its lock. If the VM is a replica, uploads and readers stop first.
    func suspendingReplica(_ body: nonisolated(nonsending) () async throws -> Void) async throws {
        guard await logEntry?.isStandby == true else { return try await body() }
        let resume = try await tools.secondSite.suspendReplica(stored.machine.definition.id, tools)
        do { try await body() } catch {
            await resume()
            throw error
        }
        await resume()
    }

    /// Takes the operation lock for a change that replication makes to a replica.
    package func withReplicaLock<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws(APIError) -> Value {
        try await withOperationLock(for: .discard) { () async throws(APIError) in
            do { return try await body() } catch { throw translate(error, while: "Updating the replica \(name)") }
        }
    }
}
