import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import NodeStorage

/// Deletes a VM. Its disks are kept until their space is needed, so that it can be undeleted.
package enum Deletion {
    /// The number of deleted VMs that are kept. They are part of the configuration, which every node and the witness store.
    private static let deletedLimit = 64

    /// - Parameter purges: Whether the same log entry makes the deletion permanent.
    package static func delete(_ vm: isolated some VMHandle, purges: Bool = false) async throws(APIError) {
        try await vm.withOperationLock(for: .delete) { () async throws(APIError) in
            guard vm.local == nil else {
                throw vm.error(.refused, "\(vm.name) is not stopped. Stop it first with: apus vm stop \(vm.name)")
            }
            guard vm.stored.machine.unerasedExtents.isEmpty else {
                throw vm.error(.refused, "The previous disks of \(vm.name) are being erased. Try again later.")
            }
            vm.copies.revision += 1
            do {
                try await vm.suspendingReplica { if try await !shelve(vm, purges: purges) { try await destroy(vm) } }
            } catch {
                let cause = vm.translate(error, while: "Deleting \(vm.name)")
                guard vm.stored.machine.isIncomplete == true else { throw cause }
                throw vm.error(
                    cause.code,
                    "\(cause.message) \(vm.name) can no longer be started. The deletion completes automatically as soon as possible.")
            }
        }
        if purges { await vm.allocator.finishPurge(of: vm.stored.machine.definition.id) }
    }

    /// Deletes the VM and keeps its space.
    ///
    /// - Returns: false if the cluster cannot keep deleted VMs.
    private static func shelve(_ vm: isolated some VMHandle, purges: Bool) async throws -> Bool {
        let (name, id) = (vm.name, vm.stored.machine.definition.id)
        guard vm.stored.machine.isIncomplete != true, let state = await vm.registry.state, state.hasLevel(4),
            let inLog = state.machines[name],
            inLog.machine.definition.id == id
        else { return false }
        if !purges { try await enforceLimit(vm) }
        if inLog.desired == .running { try await vm.registry.want(.stopped, of: name, requestedBy: vm.requester) }
        let commands: [ClusterCommand] = [.shelveMachine(machine: name, epoch: inLog.epoch)] + (purges ? [.discardMachine(id: id)] : [])
        try await Job.completing(Endpoints.deleteMachine.description, Endpoints.purgeMachine.description, subject: name) {
            try await vm.registry.settle(commands, if: [], requestedBy: vm.requester) {
                $0.machines[name]?.machine.definition.id != id
            }
        }
        try await vm.forget()
        return true
    }

    /// Purges the oldest deleted VMs if the cluster cannot keep another one.
    ///
    /// Concurrent deletions select the same VMs, so one that is already purged is no error. They can briefly exceed the limit.
    static func enforceLimit(_ vm: isolated some VMHandle) async throws {
        guard let deleted = await vm.registry.state?.deletedMachines, deleted.count >= deletedLimit else { return }
        for oldest in deleted.dropLast(deletedLimit - 1) { try await vm.allocator.purge(oldest.machine.definition.id) }
    }

    /// Deletes the VM and frees its space. Every step is idempotent, and the VM is marked incomplete until the last one.
    package static func destroy(_ vm: isolated some VMHandle) async throws {
        try await vm.registry.retire(vm.stored.machine, requestedBy: vm.requester)
        try vm.update { $0.machine.isIncomplete = true }
        try await vm.allocator.release(vm.stored.machine)
        try await vm.registry.remove(vm.stored.machine, requestedBy: vm.requester)
        try await vm.forget()
    }
}
