import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import NodeStorage

/// Gives a VM the disks of a staging VM with one log entry. This is the last step of an in-place restore (decision 0089).
package struct DiskExchange: Sendable {
    private let definition: VMDefinition
    private let backup: KeptBackup
    private let staging: VMDefinition
    private let completesTask: Bool
    private var name: VMName { definition.name }

    /// - Parameters:
    ///   - definition: The definition in the backup, with the current name and UUID of the VM.
    ///   - completesTask: Whether the log entry also records the success of the task.
    package init(restoring definition: VMDefinition, from backup: KeptBackup, staging: VMDefinition, completesTask: Bool) {
        (self.definition, self.backup, self.staging, self.completesTask) = (definition, backup, staging, completesTask)
    }

    /// Powers the VM off, and exchanges the disks. Both VMs must be on this node.
    package func run(on service: MachineService) async throws {
        let (vm, source) = (try service.controller(of: name), try service.controller(of: staging.name))
        try await withLock(of: source) {
            if await vm.needsPowerOff { try await vm.stop(force: true) }
            try await withLock(of: vm) { try await exchangeDisks(of: vm) }
            try await source.forget()
        }
    }

    /// Both VMs lose their disks, so the admission rule of a deletion applies.
    private func withLock(of vm: isolated some VMHandle, _ body: @Sendable () async throws -> Void) async throws {
        try await vm.withOperationLock(for: .delete, while: "Restoring \(name)") {
            guard vm.local == nil else { throw vm.error(.refused, "\(vm.name) was started during the restore.") }
            try await body()
        }
    }

    private func exchangeDisks(of vm: isolated some VMHandle) async throws {
        var restored = staging
        (restored.name, restored.id, restored.cloudInit) = (name, definition.id, definition.cloudInit)
        restored.isTemplate = vm.stored.machine.definition.isTemplate ?? definition.isTemplate
        // Tags grant access and select backup plans, so a restore must not roll them back.
        restored.tags = vm.stored.machine.definition.tags
        for (index, adapter) in zip(restored.interfaces.indices, definition.interfaces) {
            restored.interfaces[index].mac = adapter.mac
            restored.interfaces[index].addresses = adapter.addresses
        }
        restored = restored.keepingFirewall(of: vm.stored.machine.definition).withHostDevices(of: vm.stored.machine.definition)
        let note =
            "\(name) was restored in place from backup \(backup.summary). "
            + "The deleted VM \(staging.id.uuidString.lowercased()) has the replaced disks."
        let commands: [ClusterCommand] = [
            .stopMachine(machine: name), .changeBackups(change: .restoreInPlace(definition: restored, staging: staging.id, note: note)),
        ]
        let checks = await vm.registry.state?.addressChecks(of: name) ?? []
        try await Deletion.enforceLimit(vm)
        await LiveRestore.endShowing(vm)
        vm.copies.restoring = Restoring()
        vm.copies.revision += 1
        try await Job.completing(completesTask ? Endpoints.restoreInPlace.description : nil, subject: name) {
            try await vm.registry.settle(commands + checks, if: [], requestedBy: vm.requester) { state in
                state.deletedMachines?.contains { $0.machine.definition.id == staging.id } == true
            }
        }
        // The new extents also invalidate the change tracking of backups and replication.
        try await vm.refreshStored()
        vm.copies.revision += 1
        await vm.renameExtents(of: name)
    }
}

extension VMHandle {
    fileprivate var needsPowerOff: Bool { process != nil || stored.shouldRun }
}
