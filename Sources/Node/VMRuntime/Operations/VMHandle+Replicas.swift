import ClusterAPI
import ClusterModel
import MachineRules

extension VMHandle {

    /// Runs work that moves or frees the extents of the VM, under its lock. If the VM is a replica, uploads and readers stop first.
    func suspendingReplica(_ body: nonisolated(nonsending) () async throws -> Void) async throws {
        guard let entry = await logEntry, entry.isStandby || entry.uncommittedFailover != nil else { return try await body() }
        let resume = try await tools.secondSite.suspendReplica(stored.machine.definition.id, tools)
        do { try await body() } catch {
            await resume()
            throw error
        }
        await resume()
    }

    /// Takes the operation lock for a change that replication makes to a replica.
    package func withReplicaLock<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws(APIError) -> Value {
        try await withOperationLock(for: .step, while: "Updating the replica \(name)") { try await body() }
    }
}
