import ClusterModel
import ClusterRules
import Logging
import Membership
import NodeContext

/// Selects the next node for VMs that their owner could not start (decision 0095).
extension FailoverCoordinator {
    /// Performs one round. A command that is lost or rejected is due again in the next one.
    func reassignReleasedVMs() async {
        guard let state = await log.stateToLead(), state.machines != machinesWithoutRelease else { return }
        let released = state.releasedVMs
        let hasFencedNode = state.nodes.values.contains { $0.presence == .fenced || $0.isPartlyFenced == true }
        machinesWithoutRelease = released.isEmpty && !hasFencedNode ? state.machines : [:]
        guard !released.isEmpty else { return }
        let facts = await facts(state, ofPaused: true)
        let immovable = await settleWrites(of: released, facts, state)
        let commands = StartReassignment(of: released, in: state, on: state.destinations(among: facts), immovable: immovable).commands
        await withDiscardingTaskGroup { group in
            for command in commands {
                group.addTask {
                    let outcome = await self.log.submit(command)
                    if outcome != .applied { self.logger.info("cannot reassign a VM yet", metadata: ["reason": "\(outcome)"]) }
                }
            }
        }
    }

    /// Removes the registration of owners that may still have writes in flight to a volume that they have lost.
    ///
    /// A node that still has access keeps its registration, because its other VMs need it. It completes the writes itself.
    ///
    /// - Returns: The VMs that must not leave their owner.
    private func settleWrites(of released: [ClusterMachine], _ facts: [NodeID: NodeFacts], _ state: ClusterState) async -> Set<VMName> {
        func unsettled(_ vm: ClusterMachine) -> Set<DiskID> { Set(vm.pendingStart?.release?.unsettledDisks ?? []) }
        var immovable: Set<VMName> = []
        for (node, vms) in Dictionary(grouping: released.filter { !unsettled($0).isEmpty }, by: \.owner) {
            var fenced = Set(vms.flatMap(unsettled)).subtracting(state.nfsVolumes).filter { disk in
                facts[node]?.disks.contains(disk) == false && facts.values.contains { $0.disks.contains(disk) }
            }
            do { if !fenced.isEmpty { _ = try await removeRegistration(of: node, from: fenced, state) } } catch {
                fenced = []
                logger.warning(
                    "cannot reassign VMs of a node without storage access yet",
                    metadata: ["node": "\(state.name(of: node))", "reason": "\(error)"])
            }
            immovable.formUnion(vms.filter { !unsettled($0).isSubset(of: fenced) }.map(\.name))
        }
        return immovable
    }
}
