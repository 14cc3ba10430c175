import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage
import Restic
import VMDefinitions
import VMRuntime

/// Restores a VM from a backup, with its high availability policy, backup plans and replication.
extension BackupService {
    func selectBackup(_ selection: BackupSelection) async throws(APIError) -> KeptBackup {
        let state = try await memberView().state
        let found = try await catalog.backup(selection, in: state)
        var kept = found.kept
        guard let name = selection.restoreAs, state.machines[name] == nil else { return kept }
        do {
            async let former = protectionSettings(of: found, in: state)
            let text = try await found.repository.definition(in: found.backup)
            var vm = try VMDefinitionFile.parse(text, fileName: "The definition in the backup")
            let isCopy = RestoredCopy.hasOriginal(vm, among: state.machines.values.map(\.machine))
            (vm.name, vm.id) = (name, found.restoredID(among: state.knownMachines))
            let warnings = await RestoredProtection(of: vm, original: found.original, former: former, in: state).warnings
            kept.warnings = warnings + (isCopy ? [RestoredCopy.notice(about: name, original: vm)].compactMap(\.self) : [])
        } catch { kept.warnings = ["The protection of the restored VM cannot be predicted: \(error)"] }
        return kept
    }

    func restoreBackup(_ request: RestoreBackupRequest) async throws(APIError) -> VMStatus {
        let state = try await openState()
        let name = request.name ?? request.machine
        if state.machines[name] != nil {
            throw error(
                .refused,
                "A VM named \(name) already exists. Restore the backup under another name: apus backup restore "
                    + "\(request.machine) --as \(name)-old. To replace the disks of \(name), use --in-place.")
        }
        let found = try await backup(of: request.machine, at: request.at, id: request.id)
        // The restore can purge an expired deleted VM to get its space.
        let former = await protectionSettings(of: found, in: state)
        guard request.start == true else {
            let created = try await machines.create(
                name, spelled: request.displayName, from: found, volume: request.volume, isLazy: false,
                isEncrypted: request.isEncrypted == true)
            return try await toItsEnd { () async throws(APIError) in try await protect(created, from: found, former) }
        }
        if Job.current?.refuseCancellation(because: "The VM is starting. To discard it, power it off and delete it.") == false {
            throw translate(CancellationError(), while: "Restoring \(name)")
        }
        return try await toItsEnd { () async throws(APIError) in
            let created = try await machines.create(
                name, spelled: request.displayName, from: found, volume: request.volume, isLazy: true,
                isEncrypted: request.isEncrypted == true)
            _ = try await protect(created, from: found, former)
            return try await machines.startMachine(name)
        }
    }

    /// The cluster's record of a VM is newer than the one in its backup. Backups of older versions have none.
    private func protectionSettings(of found: FoundBackup, in state: ClusterState) async -> ProtectionSettings? {
        if let known = ProtectionSettings(of: found.original.id, in: state) { return known }
        do { return try await found.repository.protectionSettings(in: found.backup) } catch {
            logger.info(
                "cannot read the protection settings of a backup", metadata: ["backup": "\(found.kept.summary)", "reason": "\(error)"])
            return nil
        }
    }

    private func protect(_ created: VMStatus, from found: FoundBackup, _ former: ProtectionSettings?) async throws(APIError) -> VMStatus {
        let vm = created.machine.definition
        let state = try await memberView().state
        let protection = RestoredProtection(of: vm, original: found.original, former: former, in: state)
        for warning in protection.warnings { recordEvent(vm.name, warning, protection.isCopy ? .information : .warning) }
        // A live restore is complete only when the VM has started.
        let completesTask = created.machine.origin == nil
        do {
            try await Job.completing(completesTask ? Endpoints.restoreBackup.description : nil, subject: vm.name) {
                let receipt = Job.receipt.map { [ClusterCommand.recordTask(receipt: $0)] } ?? []
                try await change(protection.commands + receipt, if: protection.preconditions)
            }
        } catch let failure {
            let error = translate(failure, while: "Restoring \(vm.name)")
            let message =
                "\(vm.name) was restored, but its high availability policy, backup plans and replication may be missing. "
                + "\(error.message) Check them, then run: apus vm start \(vm.name)"
            recordEvent(vm.name, message, .warning)
            throw self.error(error.code, message)
        }
        return protection.commands.isEmpty ? created : try await machines.machine(vm.name)
    }
}

extension FoundBackup {
    fileprivate var original: (id: UUID, name: VMName) { (backup.machineID, backup.machine) }
}
