import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import NodeContext
import VMProcess
import VMRuntime

/// Maintains the ``ReplicaBaseline`` of a VM, so that a shutdown and a start need no comparison of its disks.
enum Baselines {
    /// Returns the baseline of a stopped VM, unless a guest may have run since.
    static func current(_ vm: isolated some PowerHandle, epoch: UInt64?) async -> ReplicaBaseline? {
        guard vm.stored.replicaBaseline != nil else { return nil }
        let replication = await vm.logEntry?.replication
        return vm.stored.replicaBaseline.flatMap { $0.isCurrent(epoch: epoch, replication: replication) ? $0 : nil }
    }

    /// Records that the disks of a stopped VM equal `point`.
    static func record(_ vm: isolated some PowerHandle, _ point: UUID, keeping base: UUID?, epoch: UInt64) async throws {
        let revision = vm.copies.revision
        let known = await current(vm, epoch: epoch)
        guard var baseline = await empty(vm, epoch: epoch), vm.copies.revision == revision else { return }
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

    /// Continues the baseline with a bitmap in a QEMU that has not run yet.
    ///
    /// - Returns: The baseline to store; nil if the next cycle must compare the disks.
    static func resume(_ vm: isolated some PowerHandle, in local: LocalMachine) async -> ReplicaBaseline? {
        guard var baseline = await current(vm, epoch: vm.record?.epoch) else { return nil }
        let bitmap = UUID()
        baseline.bitmap = bitmap
        do { try await ChangeTracker(local).begin(bitmap) } catch {
            vm.log("failed to start change tracking, the next replication cycle compares the disks", error)
            return nil
        }
        return baseline
    }

    /// Saves the bitmaps of a guest that has shut down. QEMU must be ended afterwards.
    static func save(_ vm: isolated some PowerHandle, from local: LocalMachine) async {
        guard await local.hasShutDown, let epoch = vm.stored.epoch, var baseline = await empty(vm, epoch: epoch) else { return }
        let earlier = vm.stored.replicaBaseline
        do {
            guard try await local.condition() == .shutdown else { return }
            for bitmap in try await ChangeTracker(local).bitmaps() where bitmap.isRecording && !bitmap.isCoarse {
                let id = UUID()
                let ranges = try await local.endingExport(id) {
                    try await local.beginExport(id, bitmaps: [bitmap.disk: bitmap.name])
                    return try await ExportedDisk(bitmap.disk, of: local).changes(in: bitmap.name)
                }
                let points = bitmap.point == earlier?.bitmap ? earlier?.changes(of: bitmap.disk) ?? [:] : [bitmap.point: []]
                for (point, before) in points { baseline.set(before + ranges, of: bitmap.disk, since: point) }
            }
            try vm.update { $0.replicaBaseline = baseline }
        } catch { vm.log("failed to save the changed blocks, the next replication cycle compares the disks", error) }
    }

    /// Returns nil unless the VM is a primary.
    private static func empty(_ vm: isolated some PowerHandle, epoch: UInt64) async -> ReplicaBaseline? {
        guard let replication = await vm.logEntry?.replication, replication.role == .primary else { return nil }
        return ReplicaBaseline(of: vm.stored.machine, epoch: epoch, generation: replication.generation)
    }
}
