import ClusterModel

/// Where machines go that have to leave their node, all decided at once.
public struct Placement: Hashable, Sendable {
    public var nodes: [VMName: NodeID] = [:]
    /// Those that no node can take, each with a sentence.
    public var left: [VMName: String] = [:]
    /// The kind of obstacle for each VM in ``left``.
    var causes: [VMName: VMForecast.Cause] = [:]
    /// The generation of the standby for each VM in ``nodes`` that continues from one.
    var standbyGenerations: [VMName: UInt64] = [:]
    public init() {}
}

/// Gives each machine a node, those of high priority first, then those with host devices, and then the largest, since they fit worst.
///
/// Among the nodes that can run a machine and may, it is one with full access to its storage; then one that is not quarantined; then one with KVM; then one whose bridges have a link; then one that keeps it apart from those it must be apart from; then one that has those it
/// belongs to; then the one that it prefers; then the one that has the most memory free.
///
/// Pure, and the same for the same input: what a node has free was asked before.
///
/// - Parameters:
///   - machines: Those that are not to run need no memory, and get a node all the same.
///   - nodes: What each node that may take machines can offer.
///   - others: Every machine of the cluster, for those that belong together or apart.
///   - images: The image library, for the volumes of CD-ROMs.
///   - ruleSets: The firewall rule sets. A VM that one of them selects needs a node with a working firewall.
public func place(
    _ machines: some Sequence<ClusterMachine>, on nodes: [NodeID: NodeFacts], beside others: some Sequence<ClusterMachine> = [],
    images: [ImageName: LibraryImage] = [:], ruleSets: [RuleSetName: FirewallRuleSet] = [:]
) -> Placement {
    let machines = Array(machines)
    // Sorting small keys is much faster than sorting the VMs.
    let keys = machines.map { ($0.rank, $0.machine.definition.hasHostDevices ? 0 : 1, -$0.neededMemory, $0.name) }
    var pool = NodePool(nodes, others: others, leaving: Set(keys.map { $0.3 }), images: images, ruleSets: ruleSets)
    var placement = Placement()
    for index in keys.indices.sorted(by: { keys[$0] < keys[$1] }) {
        let machine = machines[index]
        if let best = pool.scores(for: machine).min() {
            pool.assign(machine, to: best.index)
            placement.nodes[machine.name] = pool.ids[best.index]
        } else {
            placement.left[machine.name] = pool.rejection(of: machine)
            placement.causes[machine.name] = pool.rejectionCause(of: machine)
        }
    }
    return placement
}

extension ClusterState {
    /// Places the VMs of failed nodes. The failover and its forecast both use this rule.
    ///
    /// A VM with a synchronized standby continues there, in the memory of the standby.
    ///
    /// - Parameter failed: The nodes that a forecast assumes to fail, although the log has them as up.
    func failoverPlacement(
        of orphans: [ClusterMachine], on nodes: [NodeID: NodeFacts], beside others: some Sequence<ClusterMachine>, failed: Set<NodeID> = []
    ) -> Placement {
        var standbys: [VMName: CheckpointStandby] = [:]
        for vm in orphans where vm.checkpointStandby != nil { standbys[vm.name] = takeoverStandby(of: vm, on: nodes, failed: failed) }
        guard !standbys.isEmpty else {
            return place(orphans.lazy.map(\.starting), on: nodes, beside: others, images: images ?? [:], ruleSets: ruleSets ?? [:])
        }
        let neighbors = others.compactMap { other -> ClusterMachine? in
            guard other.policy != nil else { return nil }
            var vm = other
            vm.owner = standbys[vm.name]?.node ?? other.owner
            return vm
        }
        let booting = orphans.filter { standbys[$0.name] == nil }.map(\.starting)
        var placement = place(booting, on: nodes, beside: neighbors, images: images ?? [:], ruleSets: ruleSets ?? [:])
        placement.nodes.merge(standbys.mapValues(\.node)) { $1 }
        placement.standbyGenerations = standbys.mapValues(\.generation)
        return placement
    }
}

extension ClusterMachine {
    public var rank: Int { (policy?.priority ?? .normal).position }
}

extension ClusterMachine {
    /// Why it is not started again after its node was lost; nil when it is.
    public func reasonToStayOff(at now: WallTime) -> String? {
        guard let policy else { return nil }
        if !policy.startsByItself { return "The high availability policy of the VM disables automatic restart." }
        guard let limit = policy.failureLimit else { return nil }
        let since = now.rawValue - Int64(limit.hours) * 3_600_000
        // Clocks of nodes differ. A time more than an hour in the future comes from a wrong clock and could count for years.
        let until = now.rawValue + 3_600_000
        let count = (failovers ?? []).count { $0.rawValue >= since && $0.rawValue <= until }
        return count >= limit.count
            ? "The VM reached its failure limit: \(counted(count, "failover")) within \(limit.hours) h." : nil
    }
}
