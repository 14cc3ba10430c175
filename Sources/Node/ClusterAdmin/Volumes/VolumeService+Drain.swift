import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import NodeContext
import NodeStorage
import SharedDisks

/// Moves the contents of a volume to other volumes, one object at a time (decision 0045).
extension VolumeService {
    /// A move is interrupted when its VM migrates or a thin disk grows, so each object gets several attempts.
    private static let passCount = 3

    package func drainVolume(_ request: DrainVolumeRequest) async throws(APIError) -> SharedDiskStatus {
        let before = try await state(to: "drain a volume")
        let (disk, label) = try await volume(request.volume)
        let destination = try await checkedDestination(of: request, from: disk.id, in: before)
        guard drains.insert(disk.id).inserted else { throw error(.busy, "\(node) is already draining \(label). See: apus disk list") }
        defer { drains.remove(disk.id) }
        try await setDraining(true, disk.id)
        jobs.declare(.emptyVolume(disk: disk.id))
        var problems: [VolumeContent: String] = [:]
        for pass in 1...Self.passCount {
            if pass > 1, !problems.isEmpty { await pause(for: .seconds(2)) }
            problems = [:]
            for content in try await state(to: "drain a volume").contents(of: disk.id) {
                let now = try await state(to: "drain a volume")
                guard now.disks[disk.id]?.isDraining == true, !Task.isCancelled else {
                    throw error(.refused, "The drain of \(label) was canceled.")
                }
                do { try await move(content, from: disk.id, to: destination, in: now) } catch { problems[content] = "\(error)" }
            }
        }
        await registry.awaitRelease(of: registry.state?.leasesOfFreedSpace(on: disk.id) ?? [])
        let remaining = try await state(to: "drain a volume").contents(of: disk.id)
        guard remaining.isEmpty else {
            let lines = remaining.prefix(10).map { "\n  \($0): \(problems[$0] ?? "The data changed during the drain.")" }.joined()
            throw error(.failed, "Volume \(label) is not empty. Correct the following, then repeat the command:" + lines)
        }
        await record("Volume \(label) is drained.")
        return try await volume(request.volume).disk
    }

    /// - Returns: The label of the requested destination; nil if there is none in the request.
    private func checkedDestination(
        of request: DrainVolumeRequest, from source: DiskID, in state: ClusterState
    ) async throws(APIError) -> String? {
        let others = state.volumes.keys.filter { $0 != source && state.disks[$0]?.isDraining != true }
        guard !others.isEmpty || state.contents(of: source).isEmpty else {
            throw error(.refused, "The cluster has no other active volume. Add one first: apus disk init DISK --label NAME")
        }
        guard let name = request.destination else { return nil }
        let (disk, label) = try await volume(name)
        guard others.contains(disk.id) else { throw error(.invalid, "The destination must be another volume that is not being drained.") }
        return label
    }

    private func move(_ content: VolumeContent, from disk: DiskID, to requested: String?, in state: ClusterState) async throws {
        guard state.contents(of: disk).contains(content) else { return }
        let destination = try await storage.volume(labelled: requested, in: registry).label
        switch content {
        case .vm(let name, let id):
            try await perform(.evacuate(machine: id, disk: disk, destination: destination), on: owner(of: name, in: state))
        case .image(let name):
            guard let digest = state.images?[name]?.digest else { throw error(.busy, "The image is being added or removed.") }
            try await transfer(.image(name: name, digest: digest), to: destination)
        case .deletedVM(let name, let id):
            guard let (machine, epoch) = state.storedVM(id) else {
                // Its purge was interrupted.
                try await allocator.change(.discard(machine: id))
                break
            }
            guard machine.moves == nil else { throw error(.refused, "\(name) was deleted during a disk move. Undelete or purge it.") }
            for part in machine.diskNames(on: disk) {
                try await transfer(.deletedDisk(machine: id, epoch: epoch, disk: part), to: destination)
            }
            if machine.ownershipSlot.disk == disk { try await allocator.change(.moveOwnership(machine: id, volume: destination)) }
        case .transfer(let id, let node):
            guard let transfer = state.transfer(id), mayEnd(transfer, in: state) else {
                throw error(.busy, "Wait for \(node) to finish the transfer, or start that node if it is down.")
            }
            try await end(transfer)
        case .lease(let node):
            let leases = state.leasesOfFreedSpace(on: disk).filter { state.name(of: $0.node) == node }
            guard await registry.awaitRelease(of: leases).isEmpty else {
                throw error(.busy, "Wait for the operation on \(node) to finish, or start that node if it is down.")
            }
        }
        _ = try await awaitState { !$0.contents(of: disk).contains(content) }
    }

    private func owner(of name: VMName, in state: ClusterState) throws(APIError) -> NodeName {
        guard let id = state.machines[name]?.owner else { throw error(.notFound, "VM \(name) does not exist.") }
        guard let owner = state.nodes[id], owner.presence == .up else {
            throw error(.unreachable, "\(name) belongs to \(state.name(of: id)), which is not up. Start that node.")
        }
        return owner.name
    }

    // MARK: Images and deleted VMs

    /// After a failure, ``endInterruptedTransfers()`` releases the space.
    private func transfer(_ subject: ExtentTransfer.Subject, to destination: String) async throws {
        guard let own = registry.nodeID else { throw error(.refused, "\(node) is not a cluster member.") }
        let id = UUID()
        activeTransfers.insert(id)
        defer { activeTransfers.remove(id) }
        try await allocator.change(.beginTransfer(id: id, node: own, subject: subject, volume: destination))
        let state = try await awaitState { $0.transfer(id) != nil }
        let source = state.extents(of: subject).map(\.extent)
        guard !source.isEmpty, let target = state.transfer(id)?.extents.map(\.extent) else {
            throw error(.refused, "The data was changed or removed.")
        }
        let progress = DiskProgress()
        progress.begin(total: source.reduce(0) { $0 + $1.byteCount })
        try await storage.copyRaw(source, to: target) { progress.advance(to: $0) }
        try await registry.settle(.changeVolume(change: .commitTransfer(id: id)), requestedBy: nil) { $0.transfer(id)?.isCommitted == true }
        if let committed = await registry.state?.transfer(id) { try await end(committed) }
    }

    /// Only the copying node knows that its writes have ended. After the commit there are none.
    private func mayEnd(_ transfer: ExtentTransfer, in state: ClusterState) -> Bool {
        !activeTransfers.contains(transfer.id)
            && (transfer.isCommitted || transfer.node == registry.nodeID || state.nodes[transfer.node] == nil)
    }

    private func end(_ transfer: ExtentTransfer) async throws {
        if transfer.isCommitted, case .image(let image, _) = transfer.subject {
            let state = try await state(to: "drain a volume")
            for name in state.users(of: image) {
                guard let vm = state.machines[name], state.nodes[vm.owner]?.presence.isHarmless == false else { continue }
                try await perform(.reopenImages(machine: vm.machine.definition.id), on: owner(of: name, in: state))
            }
        }
        try await allocator.change(.endTransfer(id: transfer.id))
    }

    /// Releases the space of transfers that this node or an evicted node did not finish. Runs until it is cancelled.
    package func endInterruptedTransfers() async {
        for await _ in ticks(every: .seconds(2)) {
            guard gate.mayStart, let state = await registry.state else { continue }
            for transfer in state.transfers ?? [] where mayEnd(transfer, in: state) {
                guard transfer.node == registry.nodeID || state.nodes[transfer.node] == nil && peers.isCoordinator else { continue }
                do { try await end(transfer) } catch {
                    logger.info("cannot clean up an interrupted transfer yet", metadata: ["error": "\(error)"])
                }
            }
        }
    }
}
