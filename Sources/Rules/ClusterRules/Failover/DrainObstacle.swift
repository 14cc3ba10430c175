import ClusterModel

extension ClusterState {
    /// Why a drain cannot complete until an administrator changes a VM or the cluster; nil if it can.
    ///
    /// A node that is down, paused or full is no obstacle, because the drain continues when that changes.
    ///
    /// - Parameters:
    ///   - running: The VMs that have a QEMU process on the node.
    ///   - facts: What is known about the other nodes.
    ///   - restartsVMs: Whether the user accepts that VMs with host devices are shut down.
    public func obstacle(toDraining id: NodeID, running: Set<VMName>, facts: [NodeID: NodeFacts], restartsVMs: Bool = false) -> String? {
        let others = nodes.values.filter { $0.id != id }.sorted { $0.id < $1.id }
        let node = name(of: id)
        var blocked: [(vm: VMName, cause: String, remedy: String)] = []
        for name in running.sorted() {
            guard let vm = machines[name], vm.owner == id, vm.desired == .running, !vm.stopsForDrain,
                vm.replication?.move == nil
            else { continue }
            let owners = vm.policy?.possibleOwners ?? []
            let allowed = others.filter { owners.isEmpty || owners.contains($0.name) }
            let lacks = allowed.lazy.map { other in facts[other.id]?.cpuObstacle(for: vm.machine.definition).map { "\(other.name) \($0)" } }
            if others.isEmpty {
                blocked.append((name, "\(node) is the only node.", "To stop all VMs for maintenance, run `apus cluster shutdown`."))
            } else if allowed.isEmpty {
                let remedy = "To allow other nodes, run `apus vm set \(name) owners=any`."
                blocked.append((name, "\(node) is the only possible owner of \(name).", remedy))
            } else if lacks.allSatisfy({ $0 != nil }), let lack = lacks.first ?? nil {
                blocked.append((name, "No other node can run \(name): \(lack).", "See `apus vm migrate \(name) --plan`."))
            }
        }
        guard let first = blocked.first else {
            return passthroughObstacle(toDraining: id, running: running, facts: facts, restartsVMs: restartsVMs)
        }
        return "\(node) cannot be drained, because \(abbreviatedList(blocked.map(\.vm.rawValue))) cannot migrate. \(first.cause) "
            + "\(first.remedy) Otherwise, stop each VM first, or let the drain stop or save it: apus vm set \(first.vm) drain=stop"
    }
}
