import ClusterModel

/// The nodes and the memory of standbys, and their part in a failover (decision 0128).
extension ClusterState {
    /// What the standbys on a node take from its ``NodeFacts/memoryAvailableMiB``, from their assignment on.
    public func standbyMemoryMiB(on node: NodeID) -> Int {
        machines.values.reduce(0) { $0 + ($1.checkpointStandby?.node == node ? standbyMemoryMiB(of: $1.machine.definition) : 0) }
    }

    /// The available memory of a node includes the overcommit. A standby must not benefit from it, because swapping would stall the guest.
    private func standbyMemoryMiB(of definition: VMDefinition) -> Int {
        definition.hostMemoryMiB * max(memoryPercent ?? MemoryPromise.usual, 100) / 100
    }

    /// Selects the node for the next standby of a VM, with the ranking of a failover. A node whose standby has just failed comes last.
    ///
    /// - Parameter facts: The facts of the nodes that respond.
    public func standbyDestination(for vm: ClusterMachine, on facts: [NodeID: NodeFacts]) -> DestinationChoice {
        if let problem = faultToleranceProblem(of: vm) { return .impossible(reason: problem) }
        let neededMiB = standbyMemoryMiB(of: vm.machine.definition)
        var pool = NodePool(
            destinations(among: facts).filter { $0.key != vm.owner }, others: machines.values, leaving: [vm.name], images: images ?? [:],
            ruleSets: ruleSets ?? [:])
        let suitable = pool.scores(for: vm).sorted().map(\.index)
        guard !suitable.isEmpty else { return .impossible(reason: pool.rejection(of: vm)) }
        let (ids, nodes) = (pool.ids, pool.facts)

        func obstacle(on node: NodeFacts) -> String? {
            if let needed = facts[vm.owner]?.acceleration, !node.accelerations.contains(needed) {
                return "\(node.node) cannot use \(needed.rawValue)"
            }
            if let source = facts[vm.owner], source.acceleration == .kvm, let needed = source.cpuVendor, let vendor = node.cpuVendor,
                vendor != needed
            {
                return "\(node.node) has \(vendor) CPUs, but the guest runs on \(needed) CPUs"
            }
            guard node.memoryAvailableMiB < neededMiB else { return nil }
            return "\(node.node) has \(max(node.memoryAvailableMiB, 0)) MiB of free memory, but the standby needs \(neededMiB) MiB"
        }
        let fitting = suitable.filter { obstacle(on: nodes[$0]) == nil }
        let failed = vm.lastStandbyDrop.flatMap { $0.reason.isFailure ? $0.node : nil }
        guard let best = fitting.first(where: { ids[$0] != failed }) ?? fitting.first else {
            return .impossible(reason: suitable.prefix(3).compactMap { obstacle(on: nodes[$0]) }.joined(separator: "; ") + ".")
        }
        return .found(BestNode(node: nodes[best].node, reason: "\(nodes[best].node) is the best node for the standby."))
    }

    /// Warns about each VM that has its standby on a node, and would get no other if the node is paused or drained.
    ///
    /// - Parameter facts: The facts of the nodes that respond.
    public func standbyWarnings(aboutPausing node: NodeID, facts: [NodeID: NodeFacts]) -> [String] {
        var remaining = facts.filter { $0.key != node }
        var warnings: [String] = []
        for vm in machines.values.filter({ $0.checkpointStandby?.node == node }).sorted(by: { ($0.rank, $0.name) < ($1.rank, $1.name) }) {
            switch standbyDestination(for: vm, on: remaining) {
            case .found(let best):
                guard let id = self.node(named: best.node)?.id else { continue }
                remaining[id]?.memoryAvailableMiB -= standbyMemoryMiB(of: vm.machine.definition)
            case .impossible(let reason):
                warnings.append("\(vm.name) loses its standby on \(name(of: node)), and no other node can hold one. \(reason)")
            }
        }
        return warnings
    }

    /// The standby on which a VM continues after the failure of its owner; nil if the VM must boot.
    ///
    /// A node that does not respond keeps its turn, as an unknown fact never redirects a failover. Its memory is already reserved.
    func takeoverStandby(of vm: ClusterMachine, on facts: [NodeID: NodeFacts], failed: Set<NodeID>) -> CheckpointStandby? {
        guard let standby = vm.checkpointStandby, standby.state == .synchronized, vm.desired == .running, !failed.contains(standby.node)
        else { return nil }
        guard let node = facts[standby.node] else { return standby }
        let requirements = StartRequirement.probed(for: vm, images: images ?? [:], ruleSets: [:])
        return StartCheck(among: [node]).unmet(requirements, on: node).first?.severity == .blocking ? nil : standby
    }
}
