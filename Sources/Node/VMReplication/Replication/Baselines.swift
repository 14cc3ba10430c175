import ClusterModel
import ClusterRules
import Foundation
import VMProcess
import VMRuntime

/// Records recovery points in the ``ChangeBaseline`` of a VM, so that the next cycle needs no comparison of its disks.
enum Baselines {
    /// Returns the baseline of a stopped VM, unless a guest may have run since.
    static func current(_ vm: isolated some PowerHandle, epoch: UInt64?) async -> ChangeBaseline? {
        await BaselineKind.replication.current(vm, epoch: epoch)
    }

    /// Records that the disks of a stopped VM equal `point`.
    static func record(_ vm: isolated some PowerHandle, _ point: UUID, keeping base: UUID?, epoch: UInt64) async throws {
        let revision = vm.copies.revision
        let known = await current(vm, epoch: epoch)
        guard var baseline = await BaselineKind.replication.empty(vm, epoch: epoch), vm.copies.revision == revision else { return }
        for disk in vm.stored.machine.definition.disks {
            if let base { baseline.set(known?.changes(of: disk.name, since: base), of: disk.name, since: base) }
            baseline.set([], of: disk.name, since: point)
        }
        try vm.update { $0.replicaBaseline = baseline }
    }

    /// Implements ``ReplicationSender/beginTracking(_:base:)``. It is idempotent.
    static func begin(_ vm: isolated some PowerHandle, at point: UUID) async throws {
        if let local = vm.local {
            let tracker = ChangeTracker(local)
            if try await tracker.keep(only: [point]).isEmpty { try await tracker.begin(point) }
        } else if vm.process == nil {
            try await record(vm, point, keeping: nil, epoch: vm.ownedRecord(isStuck: false).epoch)
        }
    }
}
