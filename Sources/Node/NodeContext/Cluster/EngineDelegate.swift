import ClusterModel
import ClusterRules
import DurableFiles
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import SCSI
import Synchronization

/// Access to a disk witness, which the storage layer provides.
package protocol WitnessDiskAccess: Sendable {
    func lun(of disk: DiskID) async throws -> LogicalUnitNumber
    func witnessSessions() async -> WitnessArbiter.Connect
}

/// What the engine leaves to the node service: the way to the witness. All else follows from the state.
package final class EngineDelegate: MemberDelegate {
    private let node: NodeName
    private let folder: ClusterFolder
    private let admission: Admission
    private let logger: Logger
    private struct Known: Sendable {
        var storage: (any WitnessDiskAccess)?
        var gate: QuorumGate?
        /// As they were told last.
        var nodes: [NodeID: ClusterNode] = [:]
        var machines: [VMName: ClusterMachine] = [:]
        /// What the machines were told of last.
        var partition: PartitionFacts?
        var epoch: UInt64?
        var votes = VoteTable(version: 0, nodes: [:], witness: 0)
    }
    private let known = Mutex(Known())
    /// Signaled when the partition, the nodes or the VMs have changed. The failover coordinator reads it.
    package let placementChanges = Inbox<Void>(keepsLast: true)

    init(node: NodeName, folder: ClusterFolder, admission: Admission, logger: Logger) {
        self.node = node
        self.admission = admission
        self.folder = folder
        self.logger = logger
    }

    /// The engine is made before the node service that has the way to the SAN, and the machines.
    package func use(_ storage: any WitnessDiskAccess, _ gate: QuorumGate) {
        known.withLock { ($0.storage, $0.gate) = (storage, gate) }
    }

    /// Called for each change of the configuration: each is told only what concerns it.
    package func standingChanged(_ standing: MembershipStanding, _ state: ClusterState) {
        admission.follow(state, isCurrent: standing.isCurrent)
        known.withLock { known in
            known.votes = state.votes
            let partition = PartitionFacts(standing)
            let isOtherPartition = known.partition != partition || known.epoch != standing.currentEpoch
            if isOtherPartition {
                (known.partition, known.epoch) = (partition, standing.currentEpoch)
                known.gate?.changes.put(())
            }
            // What has not changed since is the same in memory, which is seen at once.
            let haveOthers = known.machines != state.machines
            if haveOthers { known.gate?.ownerChanges.put(()) }
            if haveOthers || isOtherPartition || known.nodes != state.nodes { placementChanges.put(()) }
            (known.nodes, known.machines) = (state.nodes, state.machines)
        }
    }

    package func openWitness(_ witness: Witness, cluster: UUID) async throws -> WitnessPort? {
        let (storage, votes) = known.withLock { ($0.storage, $0.votes) }
        guard let storage, let member = try folder.member() else { return nil }
        let keyring = WitnessKeyring(folder: folder, cluster: cluster)
        switch witness {
        case .none: return nil
        case .disk(let id):
            let disk = WitnessArbiter(
                node: member.nodeID, cluster: cluster, epoch: nextEpoch(), votes: votes, lun: try await storage.lun(of: id),
                connect: await storage.witnessSessions())
            return WitnessPort(disk, keyring: keyring, logger: logger)
        case .fileShare(let path):
            let share = WitnessArbiter(node: member.nodeID, cluster: cluster, epoch: nextEpoch(), votes: votes, label: path) {
                try await ShareMedium.open(path, cluster: cluster)
            }
            return WitnessPort(share, keyring: keyring, logger: logger)
        }
    }

    /// Rises with every opening, so that what an earlier one of this node left at the target is told apart.
    private func nextEpoch() -> UInt16 {
        let file = folder.path + "/witness-epoch"
        let last = (try? String(contentsOfFile: file, encoding: .utf8)).flatMap { UInt16($0) } ?? 0
        let next = last &+ 1 == 0 ? 1 : last &+ 1
        do { try DurableFile.replace(file, with: Array("\(next)".utf8)) } catch {
            // A full disk. What was left under the same number is adopted all the same.
            logger.warning("failed to save the sequence number of the witness session", metadata: ["reason": "\(error)"])
        }
        return next
    }
}
