import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import NodeClient
import NodeContext

/// Allocates and frees space on the volumes.
///
/// A change ignores cancellation. An interrupted write could reach the disk after the next one, and return space to a deleted VM.
package struct VolumeAllocator: NodeComponent {
    package let environment: NodeEnvironment
    package let storage: StorageAccess

    package init(environment: NodeEnvironment, storage: StorageAccess) {
        self.environment = environment
        self.storage = storage
    }

    package func disks() async throws(APIError) -> [SharedDiskStatus] {
        let disks: [SharedDiskStatus]
        do { disks = try await storage.inventory() } catch { throw translate(error, while: "Listing the shared disks") }
        guard let state = await registry.state else { return disks }
        return disks.map(state.annotated)
    }

    /// The list for administrators: the disks with the usage of the volumes, and each unreadable disk of the cluster as a damaged disk.
    package func disksIncludingUnreadable() async throws(APIError) -> [SharedDiskStatus] {
        guard let state = await registry.state else { return try await disks() }
        var listed: [SharedDiskStatus] = []
        var failure: String?
        do { listed = try await storage.inventory().map(state.annotatedWithUsage) } catch {
            let error = translate(error, while: "Listing the shared disks")
            guard state.backends?.isEmpty == false else { throw error }
            failure = error.message
        }
        for id in Set((state.backends ?? [:]).keys).union(state.volumes.keys).subtracting(listed.map(\.id)).sorted() {
            let path: DataPathID = state.backends?[id] == nil ? .san : .backend(id)
            let cause = await storage.connections[path]?.openFailure ?? failure ?? "The disk does not respond."
            // The CLI and the console take the label from this text.
            let subject = state.volumes[id].map { "volume \($0)" } ?? "the disk"
            let disk = SharedDiskStatus(
                id: id, lun: 0, vendor: "", product: "", serial: "", byteCount: 0, blockByteCount: 512,
                content: .damaged("\(subject) is unreadable: \(cause)"), freeByteCount: nil, extents: [])
            listed.append(state.annotated(disk))
        }
        return listed
    }

    package func initializeDisk(_ request: InitializeDiskRequest) async throws(APIError) -> SharedDiskStatus {
        try await requireQuorum(to: "initialize a disk")
        guard peers.isCoordinator else { return try await coordinator().call(Endpoints.initializeDisk, body: request) }
        do {
            try await requireUnused(request.disk, force: request.force)
            let owner = try await VolumeOwner(id: registry.loadedState(on: node).identity?.id, name: peers.cluster)
            let status = try await storage.initialize(request.disk, label: request.label, owner: owner, force: request.force)
            try await registry.takeIntoUse(status, requestedBy: requester)
            return status
        } catch { throw translate(error, while: "Initializing \(request.disk)") }
    }

    package func allocate(_ request: AllocationRequest) async throws(APIError) -> VirtualMachine {
        try await requireQuorum(to: "write volume metadata")
        try await waitForWriteAccess { $0.volumeIDs(labeled: request.volume) }
        guard peers.isCoordinator else { return try await coordinator().call(Endpoints.allocate, body: request) }
        do { return try await toItsEnd { try await storage.allocate(request, in: registry) } } catch {
            throw translate(error, while: "Allocating space for \(request.definition.name)")
        }
    }

    package func release(_ machine: VirtualMachine) async throws(APIError) {
        try await requireQuorum(to: "write volume metadata")
        guard peers.isCoordinator else {
            try await coordinator().call(Endpoints.release, body: machine)
            return
        }
        if let inLog = await registry.state?.machines[machine.name]?.machine, inLog.definition.id == machine.definition.id,
            !inLog.isIncomplete
        {
            throw error(.refused, "\(machine.name) still has space allocated. Delete it with: apus vm delete \(machine.name)")
        }
        try await waitForWriteAccess { _ in machine.disks }
        do { try await toItsEnd { try await storage.release(machine, in: registry) } } catch {
            throw translate(error, while: "Freeing the space of \(machine.name)")
        }
    }

    @discardableResult
    package func change(_ order: RoomOrder) async throws(APIError) -> RoomGrant {
        try await requireQuorum(to: "write volume metadata")
        switch order {
        case .makeImage, .move, .convert: try await waitForWriteAccess(to: order.volumes)
        // A node without access to the SAN must still be able to forward the other requests.
        default: if peers.isCoordinator { try await waitForWriteAccess(to: order.volumes) }
        }
        guard peers.isCoordinator else { return try await coordinator().call(Endpoints.changeRoom, body: order) }
        do { return try await toItsEnd { try await storage.carryOut(order, in: registry) } } catch {
            throw translate(error, while: "Changing the space allocation")
        }
    }

    /// The coordinator needs write access for the volume metadata, and the requesting node for the new space.
    ///
    /// - Parameter affected: The volumes that the request changes, if they are known. Other data paths must not delay it.
    private func waitForWriteAccess(to affected: (ClusterState) -> [DiskID]) async throws(APIError) {
        // Nodes register only with the volumes of the cluster.
        guard let state = await registry.state else { return }
        let all = Array(state.volumes.keys)
        let volumes = await storage.pathIDs(of: all).count > 1 ? affected(state).filter(all.contains) : all
        do { try await toItsEnd { try await storage.waitForWriteAccess(onPathsOf: volumes) } } catch {
            throw translate(error, while: "Connecting to the shared disks")
        }
    }

    /// What the configuration says of a disk outweighs `--force`: machines, or the witness, are on it.
    private func requireUnused(_ id: DiskID, force: Bool) async throws {
        guard let state = await registry.state else { return }
        if state.witness.witness == .disk(id: id) {
            throw error(
                .refused,
                "\(id) is the witness of the cluster. Choose another disk, or change the witness first: "
                    + "apus cluster quorum set --witness auto")
        }
        let machines = state.machines.values.filter { $0.machine.disks.contains(id) }.map(\.name.rawValue).sorted()
        let images = (state.images ?? [:]).filter { $0.value.extent.disk == id }.map { "the image \($0.key)" }.sorted()
        let users = machines + images
        guard users.isEmpty else {
            throw error(.refused, "\(id) is used by \(users.joined(separator: ", ")). Delete or move that data first.")
        }
        let deleted = state.deletedMachines(on: id).filter { $0.isDiscarded != true }.map(\.machine.name.rawValue)
        guard deleted.isEmpty else {
            throw error(.refused, "\(id) contains deleted VMs: \(abbreviatedList(deleted)). Purge them first with: apus vm purge NAME")
        }
        if let lease = await registry.awaitRelease(of: state.leases(on: id).filter { !$0.isDiscard }).first {
            throw error(
                .refused, "\(state.name(of: lease.node)) is still using \(id). Wait for its operation, or start that node if it is down.")
        }
        if force { try await storage.cancelDiscards(on: id, in: registry) }
    }

    private func coordinator() throws(APIError) -> NodeClient {
        guard let client = peers.client(of: peers.coordinator) else {
            throw error(.unreachable, "The coordinator \(peers.coordinator) is not in the node list of this node.")
        }
        return client
    }

    /// Frees the space of an interrupted operation. The caller retries after a failure.
    package func finish(_ what: String, _ name: String, _ order: RoomOrder) async {
        do {
            try await change(order)
            logger.notice("removed \(what)", metadata: ["name": "\(name)"])
        } catch { logger.info("cannot remove \(what) yet", metadata: ["name": "\(name)", "reason": "\(error)"]) }
    }
}

extension ClusterState {
    fileprivate func volumeIDs(labeled label: String?) -> [DiskID] { volumes.filter { $0.value == label }.map(\.key) }
}

extension RoomOrder {
    /// The volumes whose metadata the request changes; empty if the coordinator chooses the volume.
    fileprivate func volumes(in state: ClusterState) -> [DiskID] {
        switch self {
        case .extend(let name, let disks, _):
            guard let machine = state.machines[name]?.machine else { return [] }
            return disks.keys.map { machine.extents[$0]?.disk ?? machine.ownershipSlot.disk }
        case .tidy(let name), .convert(let name, _): return state.machines[name]?.machine.disks ?? []
        case .move(_, _, let label, _), .beginTransfer(_, _, _, let label): return state.volumeIDs(labeled: label)
        case .makeImage(_, _, let label, _): return state.volumeIDs(labeled: label)
        case .removeImage(let name): return state.images?[name].map { [$0.extent.disk] } ?? []
        case .discard(let id): return state.storedVM(id)?.machine.disks ?? []
        case .grow(let disk): return [disk]
        case .moveOwnership(let id, let label):
            return state.volumeIDs(labeled: label) + (state.storedVM(id).map { [$0.machine.ownershipSlot.disk] } ?? [])
        case .endTransfer(let id): return state.transfer(id)?.extents.map(\.extent.disk) ?? []
        }
    }
}

extension DiskContent {
    /// What operators call it; nil for anything but a Cluster Shared Volume.
    package var volume: String? { if case .clusterSharedVolume(_, let label) = self { label } else { nil } }
}
