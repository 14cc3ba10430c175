import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import NodeStorage
import Restic
import VMDefinitions
import VMRuntime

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
    /// The VM when the restore began.
    private let current: VirtualMachine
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
        (definition.spelledName, definition.id) = (current.definition.spelledName, current.definition.id)
        // The backup can be older than the conversion to a template.
        definition.isTemplate = current.definition.isTemplate ?? definition.isTemplate
        try DefinitionRules.check(definition)
        let disk = current.definition.disks.first.flatMap { current.extents[$0.name]?.disk } ?? current.ownershipSlot.disk
        volume = request.volume ?? (state.disks[disk]?.isDraining == true ? nil : state.volumes[disk])
        self.current = current
        (self.service, self.request, self.backup, self.definition) = (service, request, backup, definition)
        guard state.machines[stagingName] == nil else {
            throw service.error(
                .refused,
                "The restore needs the name \(stagingName), which is in use. If another restore of \(name) is running, wait for it. "
                    + "Otherwise, rename or delete \(stagingName).")
        }
        if current.encryption == nil, let volume, state.volumesRequiringEncryption.contains(volume) {
            throw service.error(
                .refused,
                "Volume \(volume) requires encryption, and \(name) is not encrypted. Choose another volume, or run: apus vm encrypt \(name)"
            )
        }
        let restored = try DiskExchange.merge(definition, staging: definition, current: current.definition, on: service.node)
        try Requester.consent.require(state.losses(redefining: name, as: restored), on: service.node)
        try await check()
    }

    /// The same for every restore of a VM, so that two of them exclude each other.
    private var stagingName: VMName {
        let text = "\(name)-restore"
        return VMName(unchecked: text.utf8.count <= 63 ? text : String(definition.id.uuidString.lowercased().prefix(8)))
    }

    private func check() async throws {
        guard let state = await service.registry.state, state.machines[name]?.machine.definition.id == definition.id else {
            throw service.error(.refused, "\(name) was renamed or deleted during the restore.")
        }
        do {
            try state.checkInPlaceRestore(of: name)
            // The replaced disks need a place in the list of deleted VMs.
            _ = try state.purgesForDeletion()
        } catch { throw service.error(.refused, "\(error)") }
        if let obstacle = try await service.handle(of: name).obstacle(to: .delete) { throw service.error(.refused, obstacle) }
        if starts, let obstacle = await service.maintenanceObstacle(toStarting: name) {
            throw service.error(.refused, "\(obstacle) Alternatively, move \(name) to another node first, or use --stopped.")
        }
        let staging = stagingName
        if let conflict = macConflict(of: definition, among: state.machines.values.map(\.machine).filter { $0.name != staging }) {
            throw service.error(
                .refused, "VM \(conflict.other) uses the MAC address \(conflict.address) of the backup. Restore the backup as a new VM.")
        }
    }

    func run() async throws -> VMStatus {
        let staging = try await service.create(stagingName, from: backup, volume: volume, isLazy: starts, stagingFor: current).machine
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
        // A live restore is complete only when the VM has started.
        try await DiskExchange(restoring: definition, from: backup.kept, staging: staging.definition, completesTask: !starts).run(
            on: service)
    }
}
