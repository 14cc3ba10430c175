import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import NodeStorage
import VMRuntime

/// Background work: replicas leave a drained node, and journals are maintained.
extension ReplicaStorage {
    /// Runs until it is canceled.
    func run() async {
        async let journals: Void = maintainJournals()
        await leaveDrainedNode()
        await journals
    }

    private func maintainJournals() async {
        for await _ in ticks(every: .seconds(2)) {
            guard gate.mayStart, let own = registry.nodeID, let state = await registry.state else { continue }
            for entry in state.machines.values where entry.owner == own && entry.machine.hasJournal && !Task.isCancelled {
                let id = entry.machine.definition.id
                await JournalMaintenance(runtime: runtime, id: id).stepIfDue(entry, access(to: id))
            }
        }
    }

    private func leaveDrainedNode() async {
        for await _ in ticks(every: .seconds(5)) {
            guard gate.mayStart, let own = registry.nodeID, let state = await registry.state else { continue }
            for entry in state.machines.values where entry.owner == own && entry.isStandby {
                do { try await maintain(entry, in: state) } catch {
                    logger.info("replica maintenance failed, will retry later", metadata: ["vm": "\(entry.name)", "reason": "\(error)"])
                }
            }
        }
    }

    /// Makes another node the owner of a replica.
    func reassign(_ id: UUID, to destination: NodeName) async throws(APIError) {
        try await withBothLocks(id, "Assigning the replica to \(destination)") { access in
            try await access.requireNoHold()
            let disks = try await access.disks()
            let entry = try await disks.entry()
            guard entry.isStandby, await disks.vm.process == nil else {
                throw error(.busy, "\(entry.name) is being moved between the sites. Try again after the move.")
            }
            // A write of a failed cycle can still be pending.
            guard await storage.unsettledNFSFiles(among: entry.machine.disks).isEmpty else {
                throw error(.busy, "\(node) may still be writing to the replica \(entry.name). Check its connection to the NFS server.")
            }
            switch await registry.handOver(entry.machine, to: OwnershipRecord(vmID: id, owner: destination, epoch: entry.epoch + 1)) {
            case .written: try await disks.vm.forget()
            case .notWritten(let reason), .unknown(let reason):
                throw error(.failed, "Failed to assign the replica \(entry.name) to \(destination): \(reason)")
            }
        }
    }

    private func maintain(_ entry: ClusterMachine, in state: ClusterState) async throws {
        let id = entry.machine.definition.id
        guard !entry.machine.isIncomplete, let vm = tools.handle(of: entry.name), await !vm.isMigrating else { return }
        if state.nodes[entry.owner]?.service != .active {
            // Earlier reassignments of this round have changed the load.
            let current = try await currentState()
            guard let target = ReplicaAdmission.node(for: id, in: current), target != entry.owner else { return }
            try await Requester.$reason.withValue("\(node) is paused or drained.") {
                try await reassign(id, to: NodeName(unchecked: current.name(of: target)))
            }
        }
    }

    /// Runs `body` under the operation lock of the VM, while nothing else uses its journal.
    func withBothLocks(
        _ id: UUID, _ doing: String, _ body: @Sendable (isolated ReplicaAccess) async throws -> Void
    ) async throws(APIError) {
        guard let vm = tools.handle(of: try await entry(id).name) else {
            throw error(.busy, "The replica is being assigned to another node. Try again in a moment.")
        }
        try await vm.withReplicaLock { try await exclusively(id, doing, body) }
    }
}
