import ClusterModel
import Foundation

/// Maintains ``FormerReplication`` and the marks of stale replicas.
extension ClusterState {
    /// Completes a change of the replication state from `old` to that of `vm`.
    func trackInterruption(of vm: inout ClusterMachine, since old: ReplicationState?) {
        guard hasLevel(Self.recoveryLevel) else { return }
        switch (old, vm.replication) {
        case (let old?, nil):
            // Only --force removes the replication of a superseded VM.
            let generation = old.role == .primary ? max(old.generation, vm.formerReplication?.generation ?? 0) : nil
            vm.formerReplication = FormerReplication(site: old.site, generation: generation)
        case (_, let new?) where new.role != .primary || new.site != vm.formerReplication?.site:
            vm.formerReplication = nil
            // The cleanup of a move would delete the VM together with the point that its failback has pinned.
            if old?.role == .superseded, new.role == .replica { vm.replication?.settings.isTemporary = nil }
        case (nil, let new?) where new.settings.isTemporary != true:
            let generation = vm.formerReplication?.generation ?? new.generation
            vm.replication?.generation = generation
        default: break
        }
    }

    /// Completes the replication state of a VM that was undeleted.
    mutating func trackUndeletion(of name: VMName, from deleted: DeletedMachine) {
        machines[name]?.formerReplication = deleted.formerReplication
        guard hasLevel(Self.recoveryLevel), let replication = deleted.replication else { return }
        if replication.role == .primary {
            machines[name]?.formerReplication = FormerReplication(site: replication.site, generation: replication.generation)
        } else {
            // The cleanup of a move would delete its source again.
            machines[name]?.replication?.settings.isTemporary = nil
        }
    }

    /// Changes the VMs with these UUIDs. VMs that no longer exist are ignored.
    mutating func changeMachines(withIDs ids: [UUID], _ change: (inout ClusterMachine) -> Void) {
        let ids = Set(ids)
        for var vm in machines.values where ids.contains(vm.machine.definition.id) {
            change(&vm)
            machines[vm.name] = vm
        }
    }
}
