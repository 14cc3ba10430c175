import ClusterModel

/// Suggests few moves that make the nodes' memory more evenly used, each with its reason.
///
/// Machines go where they can run and their policy is met no less than before, and none goes twice. Nodes that are less than a fifth apart are left alone: a move costs more than it gains.
public func balance(
    _ machines: some Sequence<ClusterMachine>, on nodes: [NodeID: NodeFacts], ruleSets: [RuleSetName: FirewallRuleSet] = [:]
) -> [BalanceMove] {
    var free = nodes.mapValues(\.memoryAvailableMiB)
    var places = Dictionary(uniqueKeysWithValues: machines.filter { $0.desired == .running }.map { ($0.name, $0) })
    var moves: [BalanceMove] = []
    func used(_ id: NodeID, _ change: Int = 0) -> Double {
        guard let total = nodes[id]?.memoryTotalMiB, total > 0 else { return 0 }
        return 1 - Double((free[id] ?? 0) - change) / Double(total)
    }
    let ids = BalancingConstraints.participants(among: nodes)
    while moves.count < 5 {
        guard let full = ids.max(by: { used($0) < used($1) }), let empty = ids.min(by: { used($0) < used($1) }),
            used(full) - used(empty) >= 0.2,
            let source = nodes[full], let destination = nodes[empty]
        else { break }
        let constraints = BalancingConstraints(places.values, on: nodes, ruleSets: ruleSets)
        let movable = places.values.filter { machine in
            machine.owner == full && !moves.contains { $0.machine == machine.name }
                && constraints.allow(machine, on: empty, freeMiB: free[empty] ?? 0)
        }
        func difference(after machine: ClusterMachine) -> Double {
            let memory = machine.machine.definition.memoryMiB
            return abs(used(full, -memory) - used(empty, memory))
        }
        guard let best = movable.min(by: { (difference(after: $0), $0.name) < (difference(after: $1), $1.name) }),
            difference(after: best) < used(full) - used(empty)
        else { break }
        func percent(_ id: NodeID) -> String { "\(Int((used(id) * 100).rounded()))%" }
        moves.append(
            BalanceMove(
                machine: best.name, from: source.node, to: destination.node,
                reason: "\(source.node) uses \(percent(full)) of its memory, and \(destination.node) uses \(percent(empty))."))
        let memory = best.machine.definition.memoryMiB
        free[full, default: 0] += memory
        free[empty, default: 0] -= memory
        places[best.name]?.owner = empty
    }
    return moves
}
