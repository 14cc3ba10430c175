import ClusterModel

extension NodeFacts {
    /// Why a trunk VLAN of an adapter would receive nothing on this node; nil if all of them work.
    public func trunkProblem(of adapter: VMInterface) -> String? {
        guard let network = adapter.network, let taken = networks?[network.rawValue]?.hostVLANs,
            let vlan = adapter.taggedVLANs.intersection(taken).min()
        else { return nil }
        return "Adapter \(adapter.name) cannot receive VLAN \(vlan) on \(node), because a VLAN interface of the host takes those frames. "
            + "Remove the VLAN from the trunk, or move the host's interface onto a VLAN-aware bridge."
    }
}

extension ClusterState {
    /// Warnings about a node's bonds and trunks. They do not stop a failover, because a partly connected VM is better than none.
    public func networkWarnings(about node: NodeFacts) -> [String] {
        let bonds = Set((node.networks ?? [:]).values.compactMap(\.bondProblem)).map { "\(node.node): \($0)" }
        let trunks = machines.values.flatMap { vm in
            vm.machine.definition.interfaces.compactMap(node.trunkProblem).map { "\(vm.name): \($0)" }
        }
        return bonds.sorted() + trunks.sorted().prefix(5)
    }
}
