import ClusterModel

/// The best destination for a migration, by the rules of a failover.
public enum DestinationChoice: Hashable, Sendable {
    /// A node can run the VM.
    case found(BestNode)
    /// No node can run the VM.
    case impossible(reason: String)

    /// Selects one of `nodes` other than the VM's owner.
    public init(for machine: ClusterMachine, in state: ClusterState, on nodes: [NodeID: NodeFacts]) {
        var pool = NodePool(
            nodes.filter { $0.key != machine.owner }, others: state.machines.values, leaving: [machine.name], images: state.images ?? [:],
            ruleSets: state.ruleSets ?? [:])
        let ranking = pool.scores(for: machine).sorted()
        guard let best = ranking.first else {
            self = .impossible(reason: pool.rejection(of: machine))
            return
        }
        let (node, policy) = (pool.facts[best.index].node, machine.policy ?? MachinePolicy())
        let advantage = ranking.dropFirst().first.map { Self.advantage(of: best, over: $0, policy) }
        var reason = "\(node) \(advantage ?? "is the only other node that can run the VM")."
        if best.storageFaults > 0 { reason += " Its access to the storage of the VM is incomplete." }
        if best.isQuarantined { reason += " It is quarantined." }
        if best.antiAffinityPeers > 0 { reason += " It already runs a VM of the same anti-affinity group." }
        if best.unlinkedAdapters > 0 { reason += " A network of the VM has no link on that node." }
        self = .found(BestNode(node: node, reason: reason))
    }

    /// The first criterion in which the best node beats the second best.
    private static func advantage(of best: NodePool.Score, over next: NodePool.Score, _ policy: MachinePolicy) -> String {
        if best.storageFaults != next.storageFaults { return "has the best access to the storage of the VM" }
        if best.isQuarantined != next.isQuarantined { return "is the only suitable node that is not quarantined" }
        if best.isEmulated != next.isEmulated { return "is the only suitable node with KVM" }
        if best.unlinkedAdapters != next.unlinkedAdapters { return "has a link on more of the VM's networks than the other nodes" }
        if best.antiAffinityPeers != next.antiAffinityPeers {
            return "runs the fewest VMs of the anti-affinity group \(policy.apart ?? "")"
        }
        if best.affinityPeers != next.affinityPeers { return "runs the most VMs of the affinity group \(policy.together ?? "")" }
        if best.preference != next.preference { return "is a preferred owner of the VM" }
        return "has the most free memory of the suitable nodes (\(best.freeMiB) MiB)"
    }
}
