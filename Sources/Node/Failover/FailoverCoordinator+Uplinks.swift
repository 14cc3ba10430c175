import ClusterModel
import ClusterRules
import NodeStorage

/// A node whose bridge has lost its uplink: its machines go, live, to where the network is.
extension FailoverCoordinator {
    func leaveNodesWithoutNetwork(_ facts: [NodeID: NodeFacts], _ state: ClusterState) async {
        for (node, here) in facts.sorted(by: { $0.key < $1.key }) {
            let cutOff = runningVMs.machines(on: node, in: state).filter { machine in
                // Where the network is nowhere there is nowhere to go.
                !here.hasNetwork(for: machine)
                    && facts.contains { $0.key != node && $0.value.connects(machine.machine.definition, leaving: here) }
            }
            guard misses.persist(!cutOff.isEmpty, of: .network, at: node) else { continue }
            for machine in cutOff {
                let able = state.destinations(among: facts).filter {
                    $0.key != node && $0.value.connects(machine.machine.definition, leaving: here)
                }
                await send([machine], from: node, to: able, .live, state) {
                    "A bridge on \(here.node) lost its network link, and the bridge on \($0) still has a link."
                }
            }
        }
    }
}

extension NodeFacts {
    /// Whether each of its adapters has a bridge with a link.
    func hasNetwork(for machine: ClusterMachine) -> Bool {
        machine.machine.definition.interfaces.allSatisfy { lack(for: $0) == nil && !isUnlinked($0) }
    }
}
