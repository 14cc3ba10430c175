import ClusterAPI
import ClusterModel
import ClusterRules
import MachineRules
import Membership

/// The questions that a cluster member and a node with a fixed node list answer differently.
///
/// The default implementations are those of a cluster member. `DiskOwnership` has those of a fixed list.
package protocol OwnershipMode {
    /// Throws `refusal` if there is no replicated configuration.
    func requireReplication(or refusal: APIError) throws(APIError)
    /// Whether a comparison of log, ownership record and QEMU from one epoch is still valid.
    func isComparisonValid(from epoch: UInt64?, openEpoch: UInt64?) -> Bool
    /// What the log says about a VM. The result is nil if the log is unavailable, and `.some(nil)` if the node has no log.
    func logFacts(of machine: VirtualMachine, peer: NodeName?, in state: ClusterState?) -> MachineLife.Log??
    /// Interprets an ownership record that names another node.
    func foreignFacts(of record: OwnershipRecord, in state: ClusterState?) -> MachineLife.Record
    /// Why a guest whose memory is of `epoch` may not execute; nil if it may. Without quorum, the last known log counts only with a lease.
    func obstacle(toRunning machine: VirtualMachine, since epoch: UInt64?, hasLease: @Sendable () -> Bool) async -> RunObstacle?
}

extension MachineRegistry {
    package func requireReplication(or refusal: APIError) throws(APIError) {}

    package func isComparisonValid(from epoch: UInt64?, openEpoch: UInt64?) -> Bool { epoch != nil && epoch == openEpoch }

    package func logFacts(of machine: VirtualMachine, peer: NodeName?, in state: ClusterState?) -> MachineLife.Log?? {
        guard let state, let nodeID else { return nil }
        let inLog = state.machines[machine.name].flatMap { $0.machine.definition.id == machine.definition.id ? $0 : nil }
        return MachineLife.Log(
            machine: inLog, node: nodeID, peer: peer.flatMap { state.node(named: $0)?.id },
            rivalry: state.rival(of: machine.name).map { "\(CommandRejection.sharesRoom(machine.name, with: $0))" })
    }

    package func foreignFacts(of record: OwnershipRecord, in state: ClusterState?) -> MachineLife.Record {
        // The node was evicted.
        guard let owner = state?.node(named: record.owner) else { return .unreadable }
        return .elsewhere(epoch: record.epoch, isHarmless: owner.presence.isHarmless)
    }

    package func obstacle(toRunning machine: VirtualMachine, since epoch: UInt64?, hasLease: @Sendable () -> Bool) async -> RunObstacle? {
        guard let nodeID, let view = await view else { return .noQuorum }
        return RunObstacle(toRunning: machine, on: nodeID, since: epoch, in: view.standing.isCurrent || hasLease() ? view.state : nil)
    }
}
