import ClusterModel

/// Placement of VMs that are not running (decision 0071).
extension ClusterState {
    /// Selects the node for the first start of a VM; nil if the VM stays on its owner.
    ///
    /// The ranking is that of a failover, except that a small difference in free memory does not count.
    ///
    /// - Parameters:
    ///   - nodes: The nodes that accept VMs.
    ///   - pending: The VMs that are about to start, and whose memory `nodes` does not include yet.
    public func firstStartNode(for vm: ClusterMachine, on nodes: [NodeID: NodeFacts], pending: [VMName: NodeID] = [:]) -> NodeID? {
        // The same path can be a different kernel on another node.
        if case .kernel = vm.startDefinition.firmware { return nil }
        var pool = NodePool(
            nodes, others: machines.values, leaving: Set(pending.keys).union([vm.name]), images: images ?? [:], ruleSets: ruleSets ?? [:])
        for (name, node) in pending where name != vm.name {
            if let other = machines[name], let index = pool.ids.firstIndex(of: node) { pool.assign(other.afterStart, to: index) }
        }
        let scores = pool.scores(for: vm.afterStart)
        guard let best = scores.min() else { return nil }
        guard var owner = scores.first(where: { pool.ids[$0.index] == vm.owner }) else { return pool.ids[best.index] }
        owner.freeMiB += max(2_048, pool.facts[owner.index].memoryTotalMiB / 20)
        // The owner also wins a tie.
        owner.index = -1
        return best < owner ? pool.ids[best.index] : nil
    }

    /// Selects the destination of a stopped or saved VM, or checks the one that the user has specified.
    ///
    /// A specified node needs no free memory and no free devices, because the VM might not start for a long time.
    ///
    /// - Parameter nodes: The nodes that accept VMs.
    public func moveDestination(for vm: ClusterMachine, named name: NodeName?, on nodes: [NodeID: NodeFacts]) -> DestinationChoice {
        guard let name else { return DestinationChoice(for: vm.afterStart, in: self, on: nodes) }
        guard let node = node(named: name) else { return .impossible(reason: "There is no node \(name). See: apus node list") }
        guard var facts = nodes[node.id] else {
            let cause = acceptsVMs(node.id) ? "does not respond" : "is \(node.state.rawValue) and accepts no VMs"
            return .impossible(reason: "\(name) \(cause). See: apus node list")
        }
        (facts.memoryAvailableMiB, facts.memoryReclaimableMiB) = (vm.startDefinition.memoryMiB, nil)
        facts.freeDevices = mappedDevices(on: name)
        return DestinationChoice(for: vm.afterStart, in: self, on: [node.id: facts])
    }
}

extension ClusterMachine {
    /// The VM with the requirements that it has once it runs.
    fileprivate var afterStart: ClusterMachine {
        var vm = starting
        vm.desired = .running
        return vm
    }
}
