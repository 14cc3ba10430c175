import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import NodeStorage
import SiteLink
import VMMigration

/// The operations that other components of this node use. They are not part of the API.
extension MachineService {
    /// The warning about the console certificate that this node reports in its facts.
    package var certificateWarning: CertificateWarning { tools.certificateWarning }
    /// Replicates the VMs of this node to other sites.
    package var replication: ReplicationSender { tools.replication }
    /// The migrations that this node has sent.
    package var migrationHistory: MigrationHistory { tools.departures.history }
    /// The QEMU processes whose load this node reports.
    package var measuredMachines: [MeasuredMachine] { get async { await roster.askActive { await $0.measured }.values.compactMap(\.self) } }

    /// Machines that move away from here, and those that are made or backed up here.
    package func tasks(now: Date) async -> [ClusterTask] {
        // Nothing here can fail.
        let migrations = (try? await ownMigrations()) ?? []
        var users: [UUID: String] = [:]
        for runner in tools.departures.runners { users[runner.id] = await runner.requestedBy }
        for job in tools.siteMoves.all { users[job.id] = job.requestedBy }
        let backups = await roster.askActive { await $0.copies.backups }.values.joined()
        return await migrations.map { ClusterTask($0, requestedBy: users[$0.id], now: now) }
            + maker.creations.map { ClusterTask($0.value, of: $0.key, on: node) }
            + backups.map { ClusterTask($0, on: node) }
    }

    /// Handles the `ownership` service for a paired site.
    package func serveOwnership(_ channel: SiteChannel) async throws { try await ClaimExchange(tools: tools).serve(channel) }

    /// The memory that a new VM can have on this node.
    package func availableMemoryMiB() async throws(APIError) -> Int { try await memory().available }

    /// The facts of the nodes that accept VMs and respond.
    package func placementFacts(in state: ClusterState) async throws(APIError) -> [NodeID: NodeFacts] { try await factsOfTakers(in: state) }

    /// Creates a VM from a backup.
    ///
    /// - Parameter isLazy: Whether the VM can start before its disks are copied.
    package func create(_ name: VMName, from backup: FoundBackup, volume: String?, isLazy: Bool) async throws(APIError) -> VMStatus {
        try await maker.create(name, from: backup, volume: volume, isLazy: isLazy)
    }

    /// The recovery points of the replicas on this node.
    package var replicas: ReplicaStorage { ReplicaStorage(tools: tools) }

    /// Serves one connection of the replication service.
    package func receiveReplica(_ channel: SiteChannel) async throws(APIError) {
        try await ReplicaReceiver(tools: tools, maker: maker, channel: channel).run()
    }

    /// Moves the disks of a local VM off a volume.
    package func evacuate(_ id: UUID, from disk: DiskID, to destination: String) async throws(APIError) {
        let vm = try await controller(of: id)
        try await vm.suspendingReplica { try await DiskMove.evacuate(vm, disk, to: destination) }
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
}
