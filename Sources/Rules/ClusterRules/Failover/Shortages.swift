import ClusterModel

extension ClusterState {
    /// What the loss of each node in turn would leave down, by the rules that place its machines then. Nodes whose loss costs nothing are left out.
    ///
    /// - Parameter nodes: What each node that takes machines can offer.
    public func shortages(on nodes: [NodeID: NodeFacts]) -> [NodeShortage] {
        strandedByNode(machines.values.filter { $0.desired == .running }, on: nodes).map { node, stranded, _ in
            let others = nodes.filter { $0.key != node.id }
            return NodeShortage(
                node: node.name, machines: stranded.prefix(NodeShortage.longestList).map(\.name), count: stranded.count,
                reason: stranded.first.flatMap { Self.incompatibility(of: $0, with: others) })
        }
    }

    /// The running VMs that would stay down if their node failed, by the rules that a failover applies.
    public func failoverObstacles(on nodes: [NodeID: NodeFacts], at now: WallTime) -> [FailoverObstacle] {
        let running = machines.values.filter { $0.desired == .running }
        var obstacles = running.compactMap { vm in
            (vm.reasonToStayOff(at: now) ?? vm.crashPolicyObstacle).map { FailoverObstacle(machine: vm.name, cause: .policy, reason: $0) }
        }
        for (node, stranded, reasons) in strandedByNode(running.filter { $0.reasonToStayOff(at: now) == nil }, on: nodes) {
            let others = nodes.filter { $0.key != node.id }
            // A failover also places VMs with onCrash=stop. They already have an obstacle.
            for vm in stranded where vm.crashPolicyObstacle == nil {
                let cause: FailoverObstacle.Cause =
                    Self.pinning(of: vm, among: others) != nil
                    ? .possibleOwners : Self.incompatibility(of: vm, with: others) != nil ? .incompatible : .capacity
                obstacles.append(
                    FailoverObstacle(
                        machine: vm.name, cause: cause, reason: Self.incompatibility(of: vm, with: others) ?? reasons[vm.name] ?? ""))
            }
        }
        return obstacles.sorted { $0.machine < $1.machine }
    }

    /// For each node that is up, the VMs that the other nodes could not take, by priority.
    private func strandedByNode(
        _ running: [ClusterMachine], on nodes: [NodeID: NodeFacts]
    ) -> [(ClusterNode, [ClusterMachine], reasons: [VMName: String])] {
        let owned = Dictionary(grouping: running, by: \.owner)
        // The other VMs matter only for affinity rules.
        let related = running.filter { $0.policy?.apart != nil || $0.policy?.together != nil }
        return self.nodes.values.sorted { $0.id < $1.id }.compactMap { node in
            guard node.presence == .up, let orphans = owned[node.id] else { return nil }
            let left = place(orphans, on: nodes.filter { $0.key != node.id }, beside: related).left
            guard !left.isEmpty else { return nil }
            return (node, orphans.filter { left[$0.name] != nil }.sorted { ($0.rank, $0.name) < ($1.rank, $1.name) }, left)
        }
    }

    /// Explains that none of the nodes is a possible owner of a VM; nil if one is.
    private static func pinning(of machine: ClusterMachine, among nodes: [NodeID: NodeFacts]) -> String? {
        guard let owners = machine.policy?.possibleOwners, !owners.isEmpty, !nodes.values.contains(where: { owners.contains($0.node) })
        else { return nil }
        return
            "\(machine.name) may run only on \(owners.map(\.rawValue).joined(separator: ", ")). To allow a failover, add a possible owner."
    }

    /// Why none of the nodes could run a VM even with unlimited memory; nil if one could.
    private static func incompatibility(of machine: ClusterMachine, with nodes: [NodeID: NodeFacts]) -> String? {
        if let pinning = pinning(of: machine, among: nodes) { return pinning }
        var reasons: [String] = []
        for (_, facts) in nodes.sorted(by: { $0.key < $1.key }) {
            guard let lack = facts.lack(for: machine, free: .max) else { return nil }
            reasons.append("\(facts.node) \(lack)")
        }
        return reasons.isEmpty ? nil : reasons.prefix(3).joined(separator: "; ") + "."
    }
}

extension ClusterMachine {
    /// Why the new owner does not start the VM after a failover; nil if it does. A saved VM has not crashed, so it continues.
    var crashPolicyObstacle: String? {
        guard machine.definition.onCrash == .stop, savedState == nil else { return nil }
        return "The VM has the setting onCrash=stop, which also applies to a node failure."
    }
}
