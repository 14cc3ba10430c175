import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import RecoveryPoints
import VMRuntime

/// The steps that select the recovery point of a failover, and make the choice final (decision 0072).
extension FailoverSteps {
    /// How long a commit holds the lock of a VM at a time while it copies pinned points.
    private static let copyStepDuration = Duration.seconds(3)

    /// Makes a replica a stopped primary, or selects another point for an uncommitted failover.
    func promote(_ vm: isolated some SiteHandle, to pointID: UUID?, commits: Bool) async throws -> RecoveryPoint {
        if await vm.logEntry?.canSwitchPoint == true {
            let point = try await vm.withOperationLock(for: .failover) { () async throws(APIError) -> RecoveryPoint in
                do { return try await switchPoint(vm, to: pointID) } catch { throw translate(error, while: "Failing over \(vm.name)") }
            }
            if commits { try await commit(vm) }
            return point
        }
        return try await whileStopped(vm, role: .replica, doing: "Failing over") { entry, replication in
            let id = entry.machine.definition.id
            let point = try await replicas.exclusively(id, "Promoting the replica") { access in
                try await takeOver(entry, generation: replication.generation, at: pointID, commits: commits, access)
            }
            try await vm.refreshStored()
            // The failover is the administrator's confirmation that this site owns the VM.
            ClearanceFile(runtime: runtime).add(SiteClearance(vms: [id]))
            return point
        }
    }

    /// Deletes the recovery points that a failover has kept. The guest keeps running.
    func commit(_ vm: isolated some SiteHandle) async throws {
        while let entry = await vm.logEntry, entry.awaitsCommit {
            guard entry.uncommittedFailover != nil else { return try await vm.commit(.commitFailover) { _ in false } }
            // The admission rule refuses snapshot operations on a superseded VM.
            try await vm.withOperationLock(for: entry.isStandby ? .step : .snapshot) { () async throws(APIError) in
                try await replicas.exclusively(entry.machine.definition.id, "Committing the failover of \(entry.name)") { access in
                    try await continueCommit(of: entry, access)
                }
            }
        }
    }

    private func takeOver(
        _ entry: ClusterMachine, generation: UInt64, at pointID: UUID?, commits: Bool, _ access: isolated ReplicaAccess
    ) async throws -> RecoveryPoint {
        let (disks, point) = try await replicas.prepareForPromotion(to: pointID, access)
        let keepsPoints = try await replicas.retention(of: disks.entry(), at: point.id, commits: commits).keepsPoints
        if keepsPoints { try await KeptPoints(disks: disks).preserve() } else { try await disks.revert(to: point) }
        access.holdUploads(for: disks.verified)
        try await OwnershipEnforcer(runtime: runtime).commit(
            .failOver(generation: generation, keeping: keepsPoints ? point.id : nil), to: entry)
        if keepsPoints { try await restore(point, of: entry.name, isFirst: true, access) }
        return point.summary
    }

    private func switchPoint(_ vm: isolated some SiteHandle, to pointID: UUID?) async throws -> RecoveryPoint {
        guard let entry = await vm.logEntry, entry.canSwitchPoint, entry.owner == registry.nodeID else {
            throw error(.refused, "The failover of \(vm.name) was committed, or the VM has moved. See: apus replica list")
        }
        let point = try await replicas.find(pointID ?? entry.uncommittedFailover?.point, of: entry)
        guard entry.needsRestore(of: point.id) else { return point.summary }
        guard !vm.isMigrating, entry.replication?.move == nil else {
            throw error(.busy, "\(vm.name) is being migrated. Try again after the migration.")
        }
        await vm.adopt()
        try vm.update { $0.shouldRun = false }
        try await vm.endQEMU()
        // Change tracking does not see the restore, so the next replication cycle and the next backup must read the disks.
        vm.copies.revision += 1
        try vm.update { ($0.replicaBaseline, $0.backupBaseline) = (nil, nil) }
        try await vm.commit(.switchPoint(point: point.id)) { _ in false }
        vm.show(.stopped, note: nil)
        try await replicas.exclusively(entry.machine.definition.id, "Failing over \(entry.name)") { access in
            try await restore(point, of: entry.name, isFirst: false, access)
        }
        try await vm.refreshStored()
        return point.summary
    }

    private func restore(_ point: StoredPoint, of name: VMName, isFirst: Bool, _ access: isolated ReplicaAccess) async throws {
        do { try await KeptPoints(disks: access.disks(enforcingQuota: false)).restore(point, isFirst: isFirst) } catch {
            let cause = translate(error, while: "Restoring the recovery point of \(name)")
            throw self.error(
                cause.code, "\(cause.message)\nThe recovery points are kept. Repeat the failover, or select another with --point.")
        }
    }

    private func continueCommit(of admitted: ClusterMachine, _ access: isolated ReplicaAccess) async throws {
        let disks = try await access.disks(enforcingQuota: false)
        let entry = disks.verified
        guard entry.uncommittedFailover != nil, entry.isStandby == admitted.isStandby else { return }
        if entry.isStandby, await disks.vm.process != nil {
            throw error(.busy, "\(entry.name) is being handed over to the other site. Try again in a moment.")
        }
        let end = ContinuousClock.now + Self.copyStepDuration
        guard try await KeptPoints(disks: disks).commit(pausingIf: { ContinuousClock.now >= end }) else { return }
        access.maintenance = JournalMaintenance.Schedule()
        await JournalMaintenance(runtime: runtime, id: entry.machine.definition.id).step(access)
    }
}
