import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import NodeContext
import VMProcess

/// Selects one ``ChangeBaseline`` of a VM, and maintains it across a shutdown and a start (decision 0077).
package enum BaselineKind: CaseIterable, Sendable {
    case replication, backups

    private var field: WritableKeyPath<StoredMachine, ChangeBaseline?> { self == .replication ? \.replicaBaseline : \.backupBaseline }

    /// Returns nil while replication or a site failover can write to the disks.
    private func generation(of entry: ClusterMachine?) -> UInt64? {
        guard let entry else { return nil }
        switch self {
        case .replication: return entry.replication?.role == .primary ? entry.replication?.generation : nil
        // The replication generation restarts when replication is removed, but this count does not.
        case .backups: return entry.isStandby || entry.incompleteFailoverProblem != nil ? nil : entry.demotions ?? 0
        }
    }

    /// Returns a baseline without points; nil if the VM cannot have one.
    package func empty(_ vm: isolated some VMHandle, epoch: UInt64) async -> ChangeBaseline? {
        guard let generation = generation(of: await vm.logEntry) else { return nil }
        return ChangeBaseline(of: vm.stored.machine, epoch: epoch, generation: generation)
    }

    /// Returns the baseline of a stopped VM, unless its disks may have changed since.
    package func current(_ vm: isolated some VMHandle, epoch: UInt64?) async -> ChangeBaseline? {
        guard vm.stored[keyPath: field] != nil else { return nil }
        let generation = generation(of: await vm.logEntry)
        return vm.stored[keyPath: field].flatMap { $0.isCurrent(epoch: epoch, generation: generation) ? $0 : nil }
    }

    /// Continues the baseline with a bitmap in a QEMU that has not run yet, or discards it. After an error, the guest must not run.
    func resume(_ vm: isolated some VMHandle, in local: LocalMachine, isIncoming: Bool) async throws {
        guard let stopped = vm.stored[keyPath: field], stopped.bitmap == nil else { return }
        var bitmap: UUID?
        if !isIncoming, await current(vm, epoch: vm.record?.epoch) != nil {
            let point = UUID()
            do {
                try await ChangeTracker(local, for: self == .replication ? .replication : .backupBaseline).begin(point)
                bitmap = point
            } catch { vm.log("failed to start change tracking for \(self), the disks will be read completely", error) }
        }
        // If the old baseline survived a crash, it would hide the writes of this guest.
        try vm.update { if let bitmap { $0[keyPath: field]?.bitmap = bitmap } else { $0[keyPath: field] = nil } }
    }

    /// Saves the bitmaps of a guest that has shut down. QEMU must be ended afterward.
    func save(_ vm: isolated some VMHandle, from local: LocalMachine) async {
        guard await local.hasShutDown, let epoch = vm.stored.epoch, var baseline = await empty(vm, epoch: epoch) else { return }
        let plans = await vm.registry.state?.backups?.plans ?? [:]
        guard self == .replication || !plans.isEmpty else { return }
        let earlier = vm.stored[keyPath: field]
        do {
            guard try await local.condition() == .shutdown else { return }
            for bitmap in try await ChangeTracker(local).allBitmaps() where bitmap.isRecording && !bitmap.isCoarse {
                guard (bitmap.consumer == .replication) == (self == .replication) else { continue }
                let ranges = try await ChangeTracker(local).changes(in: bitmap)
                let points = bitmap.point == earlier?.bitmap ? earlier?.changes(of: bitmap.disk) ?? [:] : [bitmap.point: []]
                for (point, before) in points {
                    let plan: BackupPlanName? = if case .backup(let plan) = bitmap.consumer { plan } else { earlier?.plans?[point] }
                    if self == .replication {
                        baseline.set(before + ranges, of: bitmap.disk, since: point)
                    } else if let plan, plans[plan] != nil {
                        baseline.set(before + ranges, of: bitmap.disk, since: point, plan: plan)
                    }
                }
            }
            baseline.follow(vm.stored.machine)
            guard earlier != nil || !baseline.isEmpty else { return }
            try vm.update { $0[keyPath: field] = baseline.isEmpty ? nil : baseline }
        } catch { vm.log("failed to save the changed blocks for \(self), the disks will be read completely", error) }
    }
}
