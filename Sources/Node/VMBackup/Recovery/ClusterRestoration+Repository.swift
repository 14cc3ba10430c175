import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext
import NodeStorage
import Restic
import VMRuntime

/// Disaster recovery: the volumes are lost too, so the disks of the VMs come from their backups.
extension ClusterRestoration {
    /// How long the owner of a half-restored VM may take to remove it.
    private static let cleanupLimit = Duration.seconds(120)

    /// Restores networks, users, settings, VMs and plans. It skips what the cluster already has, so it can be repeated after a failure.
    ///
    /// - Parameters:
    ///   - location: The repository that the configuration was read from.
    ///   - writer: The plan that wrote the configuration there.
    ///   - report: Receives a line for each step.
    /// - Returns: The summary.
    /// - Throws: The summary, if a VM that has a backup was not restored.
    func recover(
        from location: String, writtenBy writer: BackupPlanName, _ report: @escaping @Sendable (String) async -> Void
    ) async throws -> String {
        await report("Using the configuration of \(backup.cluster.name) from \(file.madeAt.formatted(.iso8601)).")
        let warnings = try await announceLosses(restoresSites: false, report)
        try await restoreShares()
        for advice in backup.missingShareAdvice(in: try await state()) { await report("Warning: \(advice)") }
        try await restoreObjects()
        try await restorePeople()
        if try await state().machines.isEmpty { try await restoreSettings() }
        let (found, unreadable) = try await catalog.allBackups(in: try await state())
        var (failures, lacking) = (unreadable.map(\.message), [String]())
        for former in backup.machines.sorted(by: { ($0.rank, $0.name) < ($1.rank, $1.name) }) where !former.machine.isIncomplete {
            // Backups by another cluster, such as a drill, are the last resort.
            let all = found.filter { $0.backup.machineID == former.machine.definition.id }
            let own = all.filter { $0.backup.cluster == backup.cluster.id } + all.filter { $0.backup.cluster != backup.cluster.id }
            do { if try await !recover(former, from: own, report) { lacking.append(former.name.rawValue) } } catch {
                try Task.checkCancellation()
                failures.append("\(former.name) was not restored: \(error)")
            }
        }
        try await restoreDependencies()
        // The share can have another path on the new nodes.
        let formerLocation = backup.backupPlans?.first { $0.name == writer }?.repository
        let plans = try await restorePlans(
            (backup.backupPlans ?? []).map { plan in
                var plan = plan
                if plan.repository == formerLocation { plan.repository = location }
                return plan
            })
        if startsMachines { failures += try await start(report) }
        try await restoreAcknowledgments()

        let ids = Set(try await state().machines.values.map(\.machine.definition.id))
        let count = backup.machines.count { ids.contains($0.machine.definition.id) }
        let newer = Set(
            found.filter { $0.backup.date > file.madeAt && $0.backup.cluster == backup.cluster.id && !ids.contains($0.backup.machineID) }
                .map(\.backup.machine.rawValue))
        var sentences = ["\(count) of the \(backup.machines.count) VMs of the cluster \(backup.cluster.name) are restored."] + failures
        if !lacking.isEmpty { sentences.append("These VMs have no backup in the cluster's repositories: \(Self.list(lacking)).") }
        if !newer.isEmpty {
            sentences.append("These VMs are newer than the configuration; use `apus backup restore NAME`: \(Self.list(newer.sorted())).")
        }
        if !startsMachines, count > 0 { sentences.append("To start the VMs that were running, repeat the command with --start.") }
        sentences += plans.restored + plans.missing + warnings
        try await note(sentences, isComplete: failures.isEmpty && lacking.isEmpty && plans.missing.isEmpty && warnings.isEmpty)
        guard failures.isEmpty else { throw APIError(.failed, sentences.joined(separator: "\n")) }
        return sentences.joined(separator: "\n")
    }

    /// - Returns: false if the VM is missing and has no backup.
    private func recover(
        _ former: ClusterMachine, from backups: [FoundBackup], _ report: @Sendable (String) async -> Void
    ) async throws -> Bool {
        let (name, id) = (former.name, former.machine.definition.id)
        let isNameFree = try await environment.registry.wait(within: Self.cleanupLimit) {
            try await self.state().machines[name]?.machine.isIncomplete != true
        }
        guard isNameFree else {
            try Task.checkCancellation()
            throw APIError(.timeout, "An incomplete VM has the same name. See: apus vm show \(name)")
        }
        if try await !state().knownMachines.contains(where: { $0.id == id }) {
            guard !backups.isEmpty else { return false }
            guard let found = try await catalog.firstComplete(of: backups.filter { !$0.isDamaged }) else {
                throw APIError(.failed, "All backups of the VM are damaged or incomplete. See: apus backup list \(name)")
            }
            await report("Restoring \(name) from backup \(found.kept.summary).")
            // The newest intact backup can be older than the encryption of the VM.
            _ = try await machines.create(name, from: found, volume: nil, isLazy: false, isEncrypted: former.machine.encryption != nil)
            if former.startDefinition.hasHostDevices {
                await report(
                    "Warning: \(name) is restored without its PCI and USB devices. Check `apus device list`, and assign them again.")
            }
        }
        let state = try await state()
        guard var policy = former.policy, let restored = state.machines[name], restored.machine.definition.id == id, restored.policy == nil
        else { return true }
        policy.startAfter = nil
        policy.forget { state.node(named: $0) == nil }
        try await order(.setPolicy(machine: name, policy: policy)) { [policy] in $0.machines[name]?.policy ?? MachinePolicy() == policy }
        return true
    }
}
