import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeStorage
import Restic
import VMDefinitions

/// Restores a backup over an existing VM (decision 0089).
///
/// The backup is first restored to a staging VM, so a full volume or a cancellation leaves the original running.
struct InPlaceRestore: Sendable {
    private let service: MachineService
    private let request: InPlaceRestoreRequest
    private let backup: FoundBackup
    /// The definition in the backup, with the current name and UUID.
    private let definition: VMDefinition
    private let volume: String?
    private var name: VMName { definition.name }
    /// A template is restored completely and stays a template.
    private var starts: Bool { request.start == true && definition.isTemplate != true }

    /// Finds the backup, and checks what can be checked before any data is copied.
    init(of name: VMName, _ request: InPlaceRestoreRequest, on service: MachineService) async throws {
        guard let state = await service.registry.state, let current = state.machines[name]?.machine else {
            throw service.error(.notFound, "The cluster configuration has no VM \(name). See: apus vm list")
        }
        let backup = try await service.catalog.backup(BackupSelection(machine: name, id: request.id), in: state)
        let text = try await backup.repository.definition(in: backup.backup)
        var definition = try VMDefinitionFile.parse(text, fileName: "The definition in the backup")
        (definition.name, definition.id) = (name, current.definition.id)
        // The backup can be older than the conversion to a template.
        definition.isTemplate = current.definition.isTemplate ?? definition.isTemplate
        try DefinitionRules.check(definition)
        let disk = current.definition.disks.first.flatMap { current.extents[$0.name]?.disk } ?? current.ownershipSlot.disk
        volume = request.volume ?? (state.disks[disk]?.isDraining == true ? nil : state.volumes[disk])
        (self.service, self.request, self.backup, self.definition) = (service, request, backup, definition)
        guard state.machines[stagingName] == nil else {
            throw service.error(
                .refused,
                "The restore needs the name \(stagingName), which is in use. If another restore of \(name) is running, wait for it. "
                    + "Otherwise, rename or delete \(stagingName).")
        }
        try await check()
    }

    /// The same for every restore of a VM, so that two of them exclude each other.
    private var stagingName: VMName {
        var staging = definition
        do {
            staging.name = try VMName("\(name)-restore")
            try DefinitionRules.check(staging)
            return staging.name
        } catch {
            // The name is too long for the extent names.
            return VMName(unchecked: String(definition.id.uuidString.lowercased().prefix(min(name.rawValue.count, 8))))
        }
    }

    private func check() async throws {
        guard let state = await service.registry.state, state.machines[name]?.machine.definition.id == definition.id else {
            throw service.error(.refused, "\(name) was renamed or deleted during the restore.")
        }
        do { try state.checkInPlaceRestore(of: name) } catch { throw service.error(.refused, "\(error)") }
        if let obstacle = try await service.controller(of: name).obstacle(to: .delete) { throw service.error(.refused, obstacle) }
        let staging = stagingName
        if let conflict = macConflict(of: definition, among: state.machines.values.map(\.machine).filter { $0.name != staging }) {
            throw service.error(
                .refused, "VM \(conflict.other) uses the MAC address \(conflict.address) of the backup. Restore the backup as a new VM.")
        }
    }

    func run() async throws -> VMStatus {
        let staging = try await service.maker.create(stagingName, from: backup, volume: volume, isLazy: starts, isStaging: true).machine
        let isCanceled = Job.current?.refuseCancellation(because: "The disks are being replaced.") == false
        return try await toItsEnd { () async throws -> VMStatus in
            guard !isCanceled else {
                try await service.deleteMachine(staging.name, purges: true)
                throw CancellationError()
            }
            do { try await switchOver(to: staging) } catch {
                // The log may still apply the exchange, so the staging VM must not be deleted here.
                let cause = service.translate(error, while: "Restoring \(name)")
                throw service.error(
                    cause.code,
                    "\(cause.message) If VM \(staging.name) exists, it has the restored disks and \(name) has its previous disks. "
                        + "Use that VM, or delete it and repeat the restore.")
            }
            return try await starts ? service.startMachine(name) : service.machine(name)
        }
    }

    private func switchOver(to staging: VirtualMachine) async throws {
        try await check()
        let (vm, source) = (try service.controller(of: name), try service.controller(of: staging.name))
        try await withLock(of: source) {
            if await vm.needsPowerOff { try await vm.stop(force: true) }
            try await withLock(of: vm) { try await exchangeDisks(of: vm, with: staging.definition) }
            try await source.forget()
        }
    }

    /// Both VMs lose their disks, so the admission rule of a deletion applies.
    private func withLock(of vm: isolated some VMHandle, _ body: @Sendable () async throws -> Void) async throws {
        try await vm.withOperationLock(for: .delete) { () async throws(APIError) in
            guard vm.local == nil else { throw vm.error(.refused, "\(vm.name) was started during the restore.") }
            do { try await body() } catch { throw vm.translate(error, while: "Restoring \(name)") }
        }
    }

    private func exchangeDisks(of vm: isolated some VMHandle, with staging: VMDefinition) async throws {
        var restored = staging
        (restored.name, restored.id, restored.cloudInit) = (name, definition.id, definition.cloudInit)
        restored.isTemplate = vm.stored.machine.definition.isTemplate ?? definition.isTemplate
        // Tags grant access and select backup plans, so a restore must not roll them back.
        restored.tags = vm.stored.machine.definition.tags
        for (index, adapter) in zip(restored.interfaces.indices, definition.interfaces) {
            restored.interfaces[index].mac = adapter.mac
            restored.interfaces[index].addresses = adapter.addresses
        }
        let note =
            "\(name) was restored in place from backup \(backup.kept.summary). "
            + "The deleted VM \(staging.id.uuidString.lowercased()) has the replaced disks."
        let commands: [ClusterCommand] = [
            .stopMachine(machine: name), .changeBackups(change: .restoreInPlace(definition: restored, staging: staging.id, note: note)),
        ]
        let checks = await vm.registry.state?.addressChecks(of: name) ?? []
        try await Deletion.enforceLimit(vm)
        await LiveRestore.endShowing(vm)
        vm.copies.restoring = Restoring()
        vm.copies.revision += 1
        // A live restore is complete only when the VM has started.
        try await Job.completing(starts ? nil : Endpoints.restoreInPlace.description, subject: name) {
            try await vm.registry.settle(commands + checks, if: [], requestedBy: vm.requester) { state in
                state.deletedMachines?.contains { $0.machine.definition.id == staging.id } == true
            }
        }
        // The new extents also invalidate the change tracking of backups and replication.
        try await vm.refreshStored()
        vm.copies.revision += 1
        do { _ = try await vm.allocator.change(.tidy(machine: name)) } catch {
            vm.log("failed to rename the extents, will retry later", error, .info)
        }
    }
}

extension VMHandle {
    fileprivate var needsPowerOff: Bool { process != nil || stored.shouldRun }
}
