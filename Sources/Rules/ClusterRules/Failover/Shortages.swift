import ClusterModel

extension ClusterState {
    /// What the loss of each node in turn would leave down, by the rules that place its machines then. Nodes whose loss costs nothing are left out.
    ///
    /// - Parameter nodes: What each node that takes machines can offer.
    public func shortages(on nodes: [NodeID: NodeFacts]) -> [NodeShortage] {
        let running = machines.values.filter { $0.desired == .running }
        let owned = Dictionary(grouping: running, by: \.owner)
        // The others matter only where machines belong together or apart.
        let related = running.filter { $0.policy?.apart != nil || $0.policy?.together != nil }
        return self.nodes.values.sorted { $0.id < $1.id }.compactMap { node in
            guard node.presence == .up, let orphans = owned[node.id] else { return nil }
            let others = nodes.filter { $0.key != node.id }
            let left = place(orphans, on: others, beside: related).left
            guard !left.isEmpty else { return nil }
            let stranded = orphans.filter { left[$0.name] != nil }.sorted { ($0.rank, $0.name) < ($1.rank, $1.name) }
            return NodeShortage(
                node: node.name, machines: stranded.prefix(NodeShortage.longestList).map(\.name), count: stranded.count,
                reason: stranded.first.flatMap { Self.incompatibility(of: $0, with: others) })
        }
    }

    /// Why none of the nodes could run a VM even with unlimited memory; nil if one could.
    private static func incompatibility(of machine: ClusterMachine, with nodes: [NodeID: NodeFacts]) -> String? {
        var reasons: [String] = []
        for (_, facts) in nodes.sorted(by: { $0.key < $1.key }) {
            guard let lack = facts.lack(for: machine, free: .max) else { return nil }
            reasons.append("\(facts.node) \(lack)")
        }
        return reasons.isEmpty ? nil : reasons.prefix(3).joined(separator: "; ") + "."
    }
}
