import ClusterAPI
import ClusterModel
import ClusterRules
import Logging
import NodeContext
import NodeStorage

/// A node that alone has lost its way to a volume: its machines leave it with their memory. QEMU keeps what the disk refused and sends it again at
/// the destination, so a guest sees a slow disk and nothing else.
extension FailoverCoordinator {
    func rescueMachines() async {
        guard let state = await stateToLead(.rescue, every: .seconds(5)) else { return }
        let facts = await facts(state, ofPaused: true)
        polledFacts.publish(facts)
        await leaveNodesWithoutNetwork(facts, state)
        let seen = facts.mapValues { Set($0.disks) }
        for (node, disks) in seen.sorted(by: { $0.key < $1.key }) {
            // No fence ends the pending writes of a running host on NFS, so the VMs that have lost such a volume stay.
            let lostNFS = Set(state.nfsVolumes).subtracting(disks)
            let machines = runningVMs.machines(on: node, in: state).filter { lostNFS.isEmpty || lostNFS.isDisjoint(with: $0.machine.disks) }
            let missing = Set(machines.flatMap { $0.machine.namedExtents.map(\.extent.disk) }).subtracting(disks)
            // Where nobody sees it there is nowhere to go.
            let elsewhere = missing.filter { disk in
                facts.contains { other, facts in
                    // An idle session to Ceph survives an outage of the whole Ceph cluster.
                    let hasFailed = facts.condition?.volumes.contains { $0.disk == disk && $0.access == .failed } == true
                    return other != node && facts.disks.contains(disk) && !(hasFailed && state.backends?[disk] != nil)
                }
            }
            guard misses.persist(!elsewhere.isEmpty, of: .disks, at: node) else { continue }
            await rescue(
                machines.filter { !elsewhere.isDisjoint(with: $0.machine.namedExtents.map(\.extent.disk)) }, from: node, elsewhere, facts,
                state)
        }
    }

    private func rescue(
        _ machines: [ClusterMachine], from node: NodeID, _ disks: Set<DiskID>, _ facts: [NodeID: NodeFacts], _ state: ClusterState
    ) async {
        let name = state.name(of: node)
        // What its old session may still send must not land after its machines have gone.
        do { _ = try await removeRegistration(of: node, from: disks, state) } catch {
            return logger.warning(
                "cannot migrate VMs off a node without storage access yet", metadata: ["node": "\(name)", "reason": "\(error)"])
        }
        let able = state.destinations(among: facts).filter { id, facts in id != node && disks.isSubset(of: facts.disks) }
        // Its guest stands still anyway.
        await send(machines, from: node, to: able, .quick, state) { "\(name) lost access to the shared disk, and \($0) still has access." }
    }

    /// Moves machines away from a node that is up and cannot serve them.
    ///
    /// - Parameter reason: Why one goes to that node; a sentence for the history.
    func send(
        _ machines: [ClusterMachine], from node: NodeID, to able: [NodeID: NodeFacts], _ kind: MigrationKind, _ state: ClusterState,
        because reason: (NodeName) -> String
    ) async {
        guard let name = state.nodes[node]?.name, let underWay = try? await nodes.migratingMachines(on: name) else { return }
        for vm in machines where !vm.machine.definition.canMigrate {
            await noteStay(vm.name, of: node, state, because: VMDefinition.migrationRefusal(ofPassthroughVM: vm.name))
        }
        let leaving = machines.filter { !underWay.contains($0.name) && $0.machine.definition.canMigrate }.map {
            $0.migrating(with: nil)
        }
        let placement = place(
            leaving, on: able, beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
        for machine in leaving.map(\.name).sorted() {
            guard let destination = placement.nodes[machine].flatMap({ state.nodes[$0]?.name }) else {
                await noteStay(machine, of: node, state, because: placement.left[machine] ?? "No other node can run the VM.")
                continue
            }
            do throws(APIError) {
                let cause = MigrationOrder.reason(from: reason(destination))
                try await nodes.startMigration(
                    MigrationOrder(vm: machine, from: name, destination: destination, kind: kind, reason: cause), on: name)
                let sentence = "\(machine) is being migrated off \(name) with its memory state."
                let epoch = state.machines[machine]?.epoch ?? 0
                await noteCondition(sentence, of: node, because: reason(destination), scope: "epoch \(epoch)", in: state)
            } catch { await noteStay(machine, of: node, state, because: error.message) }
        }
    }
}

/// What nodes lack, look by look: a session that was lost, or a switch that was restarted, is back sooner than a machine could be elsewhere.
struct Misses {
    /// Disks that other nodes see, and the network of their machines.
    enum Need { case disks, network }
    private var counts: [Need: [NodeID: Int]] = [:]
    /// Those that lack something.
    var nodes: Set<NodeID> { Set(counts.values.flatMap(\.keys)) }

    /// - Returns: Whether it was so for the third time in a row.
    mutating func persist(_ isMissing: Bool, of need: Need, at node: NodeID) -> Bool {
        let before = counts[need]?[node] ?? 0
        counts[need, default: [:]][node] = isMissing ? before + 1 : nil
        return isMissing && before >= 2
    }
}
