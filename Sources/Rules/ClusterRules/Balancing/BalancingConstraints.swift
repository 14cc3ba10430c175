import ClusterModel

/// The placement rules for balancing. These migrations are optional, so they must not make any VM's placement worse.
struct BalancingConstraints {
    private let nodes: [NodeID: NodeFacts]
    private let check: StartCheck
    private let ruleSets: [RuleSetName: FirewallRuleSet]
    private var antiAffinity: [String: [NodeID: Int]] = [:]
    private var affinity: [String: [NodeID: Int]] = [:]

    init(_ machines: some Sequence<ClusterMachine>, on nodes: [NodeID: NodeFacts], ruleSets: [RuleSetName: FirewallRuleSet]) {
        (self.nodes, self.ruleSets) = (nodes, ruleSets)
        check = StartCheck(among: nodes.values)
        for machine in machines where machine.desired == .running {
            if let group = machine.policy?.apart { antiAffinity[group, default: [:]][machine.owner, default: 0] += 1 }
            if let group = machine.policy?.together { affinity[group, default: [:]][machine.owner, default: 0] += 1 }
        }
    }

    /// The nodes that take part in balancing. Quarantined nodes do not, nor do nodes that use emulation in a cluster with KVM.
    static func participants(among nodes: [NodeID: NodeFacts]) -> [NodeID] {
        let usable = nodes.filter { $0.value.accelerationProblem == nil && !$0.value.isQuarantined }
        let hasKVM = usable.values.contains { $0.acceleration == .kvm }
        return usable.filter { !hasKVM || $0.value.acceleration == .kvm }.keys.sorted()
    }

    /// Whether a running VM may move to another node, which has `freeMiB` of memory.
    func allow(_ machine: ClusterMachine, on id: NodeID, freeMiB: Int) -> Bool {
        guard machine.machine.definition.canMigrate, !machine.wantsStandby else { return false }
        let policy = machine.policy ?? MachinePolicy()
        guard policy.isExcludedFromBalancing != true, let source = nodes[machine.owner], let destination = nodes[id] else { return false }
        if let group = policy.apart, antiAffinity[group]?[id] != nil { return false }
        if let peers = policy.together.flatMap({ affinity[$0] }), peers[id, default: 0] < peers[machine.owner, default: 1] - 1 {
            return false
        }
        func preference(_ node: NodeFacts) -> Int { policy.preferredOwners.firstIndex(of: node.node) ?? policy.preferredOwners.count }
        guard preference(destination) <= preference(source), freeMiB >= machine.machine.definition.memoryMiB,
            policy.possibleOwners.isEmpty || policy.possibleOwners.contains(destination.node),
            destination.connects(machine.machine.definition, leaving: source)
        else { return false }
        var requirements = StartRequirement.platform(for: machine)
        if destination.condition?.hasFaults == true {
            requirements += StartRequirement.probed(for: machine, images: [:], ruleSets: ruleSets)
        }
        return !requirements.contains { check.unmet($0, on: destination)?.severity ?? .unknown > .unknown }
    }
}
