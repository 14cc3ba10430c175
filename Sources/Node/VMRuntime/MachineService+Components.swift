import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import NodeStorage
import VMMigration

/// The operations that other components of this node use. They are not part of the API.
extension MachineService {
    /// The warning about the console certificate that this node reports in its facts.
    package var certificateWarning: CertificateWarning { tools.certificateWarning }
    /// The migrations that this node has sent.
    package var migrationHistory: MigrationHistory { tools.departures.history }
    /// The QEMU processes whose load this node reports.
    package var measuredMachines: [MeasuredMachine] { get async { await roster.askActive { await $0.measured }.values.compactMap(\.self) } }

    /// Whether any VM has a QEMU process.
    package var hasProcesses: Bool { get async { await roster.askAll { await $0.process != nil }.values.contains(true) } }
    /// Whether any guest may be executing instructions.
    package var mayBeExecuting: Bool { get async { await roster.askAll { await $0.mayBeExecuting }.values.contains(true) } }
    /// The definitions of the guests that run.
    package var runningGuests: [VMDefinition] { get async { await roster.askAll { await $0.runningGuest }.values.compactMap(\.self) } }

    /// The outgoing migrations that have no running job: finished ones, and those of an earlier node service.
    package func migrationTasks() async -> [ClusterTask] {
        let recovering = await recoveringMigrations()
        return migrationHistory.records().map(MigrationTask.finished) + recovering
    }

    /// The migrations that an earlier node service started and whose outcome is not known yet.
    func recoveringMigrations() async -> [ClusterTask] {
        let tasks = await roster.askActive { await $0.stored }.values.compactMap { stored -> ClusterTask? in
            if let move = stored.siteMove, let order = move.order {
                return MigrationTask.recovering(move.id, order, from: node, startedAt: move.startedAt)
            }
            guard let id = stored.outgoing, let order = stored.order else { return nil }
            return MigrationTask.recovering(id, order, from: node, startedAt: stored.orderedAt ?? Date())
        }
        return tasks.filter { jobs[$0.id] == nil && migrationHistory.record($0.id) == nil }
    }

    /// Creates a VM from a backup.
    ///
    /// - Parameters:
    ///   - isLazy: Whether the VM can start before its disks are copied.
    ///   - isEncrypted: Whether to encrypt the VM even if its original was not encrypted.
    ///   - target: The VM for whose ``DiskExchange`` the new VM only holds the disks.
    package func create(
        _ name: VMName, spelled spelling: DisplayName? = nil, from backup: FoundBackup, volume: String?, isLazy: Bool,
        isEncrypted: Bool = false,
        stagingFor target: VirtualMachine? = nil
    ) async throws(APIError) -> VMStatus {
        try await maker.create(
            SpelledName(name, as: spelling), from: backup, volume: volume, isLazy: isLazy, isEncrypted: isEncrypted, stagingFor: target)
    }

    /// The VM for an operation between sites. The log may have assigned it to this node a moment ago.
    package func handle(of name: VMName) async throws(APIError) -> any SiteHandle {
        if roster[name] == nil, await registry.state?.machines[name]?.owner == registry.nodeID { await follower.takeUp(name) }
        return try controller(of: name)
    }

    /// Moves the disks of a local VM off a volume.
    package func evacuate(_ id: UUID, from disk: DiskID, to destination: String) async throws(APIError) {
        // The request of another node has only the UUID of the VM.
        if let job = Job.current, job.summary.operation == Endpoints.performVolumeStep.description.description {
            let name = try await controller(of: id).stored.machine.name
            job.update { ($0.subject, $0.title) = (name.rawValue, "Moving disks of \(name) to \(destination)") }
        }
        try await DiskMove.evacuate(controller(of: id), disk, to: destination)
    }

    /// Makes a local VM open its images again after they were moved to another volume.
    package func reopenImages(of id: UUID) async throws(APIError) { try await DiskMove.reopenImages(controller(of: id)) }

    private func controller(of id: UUID) async throws(APIError) -> any ManagedVM {
        guard let name = await registry.state?.machines.values.first(where: { $0.machine.definition.id == id })?.name,
            let controller = roster[name]
        else {
            throw error(.refused, "The VM is no longer on \(node). Try again.")
        }
        return controller
    }
}

/// A machine whose QEMU is to be measured.
package struct MeasuredMachine: Sendable {
    package var definition: VMDefinition
    package var processID: Int32
    /// The memory that the guest uses; nil without a balloon driver.
    package var guestMemoryBytes: UInt64?
}
