import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import MachineRules
import Membership
import NodeContext
import NodeStorage
import VMRuntime

/// The new VM of an import. The log lists it as incomplete until ``activate()``, so no node can start it (decision 0085).
struct ImportTarget: MachinePart {
    private let machines: MachineService
    private let importID: UUID
    private let request: CreateMachineRequest
    /// An allocation replaces the VM's entry in the log, so two disks must not grow at the same time.
    private let growth = SerialGate()

    /// Describes the VM without creating it.
    init(_ request: CreateMachineRequest, importID: UUID, machines: MachineService) {
        (self.request, self.importID, self.machines) = (request, importID, machines)
    }

    var tools: MachineTools { machines.tools }
    private var name: VMName { request.definition.name }

    /// The configuration, if it is known to be current.
    func currentState() async throws(APIError) -> ClusterState {
        try await requireQuorum(to: "import a VM")
        guard let state = await registry.currentConfiguration() else {
            throw error(.unreachable, "\(node) does not have the current cluster configuration. See: apus cluster status")
        }
        return state
    }

    /// The VM's entry in the log. A complete VM may have another name by now.
    func entry() async throws(APIError) -> ClusterMachine? { try await currentState().machine(withID: request.definition.id) }

    /// Compares the log with the reservation of this node.
    func condition() async throws(APIError) -> ImportLife.Target {
        guard let entry = try await entry() else { return .absent }
        guard entry.machine.isIncomplete else { return .complete }
        guard entry.owner == registry.nodeID, entry.name == name else { return .foreign }
        let reservation = await tools.handle(of: name)?.stored.importing
        return reservation == ImportReservation(id: importID, epoch: entry.epoch) ? .reserved : .partial
    }

    /// Allocates the VM with empty disks.
    func reserve() async throws(APIError) { try await machines.maker.create(request, from: .importing(importID)) }

    /// Opens the disks for writing while `body` runs, by name. A thin disk grows when a write needs more space.
    nonisolated(nonsending) func withDisks<Value>(
        _ body: nonisolated(nonsending) ([String: any ImageBytes]) async throws -> Value
    ) async throws -> Value {
        try await machines.readOwnership(ofIncomplete: name)
        // The stored state lacks the last allocation if the service was interrupted.
        let machine = try await reservedVM()
        return try await open(machine.definition.disks[...], of: machine, besides: [:], body)
    }

    /// It is recursive, because a thin disk is open only inside a closure.
    private nonisolated(nonsending) func open<Value>(
        _ disks: ArraySlice<VMDisk>, of machine: VirtualMachine, besides opened: [String: any ImageBytes],
        _ body: nonisolated(nonsending) ([String: any ImageBytes]) async throws -> Value
    ) async throws -> Value {
        guard let disk = disks.first else { return try await body(opened) }
        let grow: ThinImage.Grow = { minimum in try await growth.run { try await toItsEnd { try await enlarge(disk, to: minimum) } } }
        // The spare space lets the VM take a snapshot before its first start.
        return try await storage.open(disk, of: machine).withWritableBytes(grow: grow, spareBytes: PointRetention.snapshotBytes(of: disk)) {
            try await open(disks.dropFirst(), of: machine, besides: opened.merging([disk.name: $0]) { $1 }, body)
        }
    }

    /// Allocates the usual step for a thin disk, or a smaller one on a volume that is almost full.
    private func enlarge(_ disk: VMDisk, to minimum: UInt64) async throws -> any ImageBytes {
        var machine = try await reservedVM()
        var step = ThinRoom.next(after: machine.room(of: disk.name), for: disk.byteCount)
        while machine.room(of: disk.name) < minimum {
            let allocated = machine.room(of: disk.name)
            do throws(APIError) { try await allocator.change(.extend(machine: name, disks: [disk.name: step])) } catch {
                guard error.code == .failed, let smaller = ThinRoom.reduced(step) else {
                    throw self.error(error.code, "The thin disk \(disk.name) cannot grow. \(error.message)")
                }
                step = smaller
                continue
            }
            // The coordinator can apply the allocation before this node does.
            let timeout = error(.timeout, "Timed out allocating space for \(name).")
            try await poll(within: .seconds(10), every: .milliseconds(10), else: timeout) {
                machine = try await reservedVM()
                return machine.room(of: disk.name) > allocated
            }
        }
        return try await storage.content(of: machine.location(of: disk.name))
    }

    /// The VM with its current allocation. Fails if the import has lost its reservation.
    private func reservedVM() async throws(APIError) -> VirtualMachine {
        guard try await condition() == .reserved, let machine = try await entry()?.machine else {
            throw error(.refused, "The incomplete VM \(name) was deleted or reassigned.")
        }
        return machine
    }

    /// Marks the VM as complete. Its disks must be durable.
    func activate() async throws {
        if try await condition() == .reserved, let machine = try await entry()?.machine {
            try await toItsEnd { () async throws in try await registry.complete(machine, requestedBy: requester) }
        }
        guard let entry = try await entry(), !entry.machine.isIncomplete else {
            throw error(.busy, "\(name) is not complete in the cluster configuration yet.")
        }
        if let vm = tools.handle(of: name) { try await Self.adopt(entry.machine, vm) }
    }

    private static func adopt(_ machine: VirtualMachine, _ vm: isolated some VMHandle) throws {
        guard vm.stored.importing != nil, vm.name == machine.name else { return }
        try vm.update { $0.machine = machine }
    }

    /// Ends the creation of the VM, and removes what this node has of an incomplete VM.
    func discard() async throws(APIError) {
        if await machines.maker.creations[name]?.id == request.definition.id { _ = await machines.maker.cancel(name) }
        let condition = try await condition()
        let isOwned = condition == .partial || condition == .reserved
        guard let vm = tools.handle(of: name), await vm.stored.machine.definition.id == request.definition.id else {
            if isOwned { throw error(.busy, "\(node) has not adopted the incomplete VM \(name) yet.") }
            return
        }
        guard await vm.stored.importing != nil || isOwned else { return }
        try await ImportReservation.end(on: vm, destroys: isOwned)
    }
}
