import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import NodeStorage

/// Deletes a VM. Its disks are kept for the retention period, so that it can be undeleted.
package enum Deletion {
    /// What happens to the disks.
    package enum Mode {
        /// They are kept for the retention period.
        case keep
        /// The same log entry makes the deletion permanent.
        case purge
        /// The other site has the VM after a move. The copy always gets a place in the list, because no user waits for the result.
        ///
        /// It expires at once, unless it has recovery points that the other site lacks.
        case moved(hasPinnedPoints: Bool)

        fileprivate var purges: Bool { if case .purge = self { true } else { false } }
    }

    package static func delete(_ vm: isolated some VMHandle, _ mode: Mode) async throws(APIError) {
        try await vm.withOperationLock(for: .delete) { () async throws(APIError) in
            guard vm.local == nil else {
                throw vm.error(.refused, "\(vm.name) is not stopped. Stop it first with: apus vm stop \(vm.name)")
            }
            guard vm.stored.machine.unerasedExtents.isEmpty else {
                throw vm.error(.refused, "The previous disks of \(vm.name) are being erased. Try again later.")
            }
            vm.copies.revision += 1
            do {
                try await vm.suspendingReplica { if try await !shelve(vm, mode) { try await destroy(vm) } }
            } catch {
                let cause = vm.translate(error, while: "Deleting \(vm.name)")
                guard vm.stored.machine.isIncomplete else { throw cause }
                throw vm.error(
                    cause.code,
                    "\(cause.message) \(vm.name) can no longer be started. The deletion completes automatically as soon as possible.")
            }
        }
        if mode.purges { await vm.allocator.finishPurge(of: vm.stored.machine.definition.id) }
    }

    /// Deletes the VM and keeps its space.
    ///
    /// - Returns: false if the VM is incomplete or not in the log.
    private static func shelve(_ vm: isolated some VMHandle, _ mode: Mode) async throws -> Bool {
        let (name, id) = (vm.name, vm.stored.machine.definition.id)
        guard !vm.stored.machine.isIncomplete, let state = await vm.registry.state, let inLog = state.machines[name],
            inLog.machine.definition.id == id
        else { return false }
        var additions: [ClusterCommand] = []
        switch mode {
        case .keep: try await enforceLimit(vm)
        case .purge: additions = [.discardMachine(id: id)]
        case .moved(let hasPinnedPoints):
            if (try? state.purgesForDeletion()) != nil { try await enforceLimit(vm) }
            if !hasPinnedPoints, state.hasLevel(ClusterState.safeDefaultsLevel) { additions = [.changeRetention(change: .expire(vm: id))] }
        }
        if inLog.desired == .running { try await vm.registry.want(.stopped, of: name, requestedBy: vm.requester) }
        let commands: [ClusterCommand] = [.shelveMachine(machine: name, epoch: inLog.epoch)] + additions
        try await Job.completing(Endpoints.deleteMachine.description, Endpoints.purgeMachine.description, subject: name) {
            try await vm.registry.settle(commands, if: [], requestedBy: vm.requester) {
                $0.machines[name]?.machine.definition.id != id
            }
        }
        try await vm.forget()
        return true
    }

    /// Purges the oldest expired VMs if the list of deleted VMs is full, and throws if too few have expired.
    ///
    /// Concurrent deletions select the same VMs, so one that is already purged is no error. They can exceed the limit.
    static func enforceLimit(_ vm: isolated some VMHandle) async throws {
        guard let state = await vm.registry.state else { return }
        let expired: [DeletedMachine]
        do { expired = try state.purgesForDeletion() } catch { throw vm.error(.refused, "\(error)") }
        for deleted in expired { try await vm.allocator.purge(expired: deleted) }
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
