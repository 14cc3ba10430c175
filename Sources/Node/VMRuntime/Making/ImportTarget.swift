import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import MachineRules
import Membership
import NodeContext
import NodeStorage

/// Keeps an incomplete VM from being removed while an import fills its disks.
struct ImportReservation: Codable, Hashable, Sendable {
    var id: UUID
    /// The ownership epoch. Another owner may have begun to free the disks, so a later epoch voids the reservation.
    var epoch: UInt64
}

/// The new VM of an import. The log lists it as incomplete until ``activate()``, so no node can start it (decision 0085).
package struct ImportTarget: MachinePart {
    private let machines: MachineService
    private let importID: UUID
    private let request: CreateMachineRequest

    /// Describes the VM without creating it.
    package init(_ request: CreateMachineRequest, importID: UUID, machines: MachineService) {
        (self.request, self.importID, self.machines) = (request, importID, machines)
    }

    package var tools: MachineTools { machines.tools }
    private var name: VMName { request.definition.name }

    /// The configuration, if it is known to be current.
    package func currentState() async throws(APIError) -> ClusterState {
        try await requireQuorum(to: "import a VM")
        guard let view = await registry.view, view.standing.isCurrent else {
            throw error(.unreachable, "\(node) does not have the current cluster configuration. See: apus cluster status")
        }
        return view.state
    }

    /// The VM's entry in the log. A complete VM may have another name by now.
    package func entry() async throws(APIError) -> ClusterMachine? { try await currentState().machine(withID: request.definition.id) }

    /// Compares the log with the reservation of this node.
    package func condition() async throws(APIError) -> ImportLife.Target {
        guard let entry = try await entry() else { return .absent }
        guard entry.machine.isIncomplete == true else { return .complete }
        guard entry.owner == registry.nodeID, entry.name == name else { return .foreign }
        let reservation = await roster[name]?.stored.importing
        return reservation == ImportReservation(id: importID, epoch: entry.epoch) ? .reserved : .partial
    }

    /// Allocates the VM and zeroes its disks.
    package func reserve() async throws(APIError) {
        let maker = machines.maker
        _ = try await maker.begin(name, request.definition.id) { (progress) async throws(APIError) in
            try await maker.checkIsNew(request.definition)
            return try await maker.make(request, from: [:], nil, nil, progress, importID: importID)
        }
    }

    /// Opens the disks for writing, by name. Their space is not reused while the result exists.
    package func openDisks() async throws -> [String: any ImageBytes] {
        let vm = try machines.controller(of: name)
        let machine = await vm.stored.machine
        // Reconciliation skips an incomplete VM, so nothing else reads its owner after a restart.
        if await vm.record == nil { await vm.setRecord(try await registry.findRecord(of: machine)) }
        var disks: [String: any ImageBytes] = [:]
        for disk in machine.definition.disks {
            disks[disk.name] = try await storage.bytes(of: machine.extents(of: disk.name), byteCount: disk.byteCount)
        }
        return disks
    }

    /// Marks the VM as complete. Its disks must be durable.
    package func activate() async throws {
        if try await condition() == .reserved, let machine = try await entry()?.machine {
            try await toItsEnd { () async throws in try await registry.complete(machine, requestedBy: requester) }
        }
        guard let entry = try await entry(), entry.machine.isIncomplete != true else {
            throw error(.busy, "\(name) is not complete in the cluster configuration yet.")
        }
        if let vm = roster[name] { try await Self.adopt(entry.machine, vm) }
    }

    private static func adopt(_ machine: VirtualMachine, _ vm: isolated some VMHandle) throws {
        guard vm.stored.importing != nil, vm.name == machine.name else { return }
        try vm.update { $0.machine = machine }
    }

    /// Ends the creation of the VM, and removes what this node has of an incomplete VM.
    package func discard() async throws(APIError) {
        if await machines.maker.creations[name]?.id == request.definition.id { _ = await machines.maker.cancel(name) }
        let condition = try await condition()
        let isOwned = condition == .partial || condition == .reserved
        guard let vm = roster[name], await vm.stored.machine.definition.id == request.definition.id else {
            if isOwned { throw error(.busy, "\(node) has not adopted the incomplete VM \(name) yet.") }
            return
        }
        guard await vm.stored.importing != nil || isOwned else { return }
        try await Self.endReservation(vm, destroys: isOwned)
    }

    /// Without a reservation, the controller also removes the VM in the background.
    static func endReservation(_ vm: isolated some VMHandle, destroys: Bool) async throws(APIError) {
        try await vm.withOperationLock(for: .step) { () async throws(APIError) in
            do {
                try vm.update { $0.importing = nil }
                if destroys, vm.stored.machine.isIncomplete == true { try await Deletion.destroy(vm) }
            } catch { throw vm.translate(error, while: "Removing \(vm.name)") }
        }
    }
}
