import ClusterModel

/// The capacity and the affinity groups of the nodes, while VMs are placed on them one at a time.
///
/// Nodes are addressed by index and compatibility is cached, because a failover can place thousands of VMs on dozens of nodes.
struct NodePool {
    /// How well a node suits a VM. The properties are in order of importance, and the lowest score wins.
    struct Score: Comparable {
        /// The volumes and repositories of the VM that the node cannot fully use. A guest that waits for its disk does no work.
        var storageFaults: Int
        var isQuarantined: Bool
        /// Emulation is many times slower than KVM, which outweighs every preference.
        var isEmulated: Bool
        /// This excludes no node, because a failed switch affects all of them.
        var unlinkedAdapters: Int
        var antiAffinityPeers: Int
        var affinityPeers: Int
        var preference: Int
        var freeMiB: Int
        var index: Int

        static func < (left: Score, right: Score) -> Bool {
            if left.storageFaults != right.storageFaults { return left.storageFaults < right.storageFaults }
            if left.isQuarantined != right.isQuarantined { return right.isQuarantined }
            if left.isEmulated != right.isEmulated { return right.isEmulated }
            return (left.unlinkedAdapters, left.antiAffinityPeers, right.affinityPeers, left.preference, right.freeMiB, left.index)
                < (right.unlinkedAdapters, right.antiAffinityPeers, left.affinityPeers, right.preference, left.freeMiB, right.index)
        }
    }

    /// The requirements of a VM that one node does not meet.
    private struct Shortfall {
        /// The first one that prevents the start.
        var obstacle: UnmetRequirement?
        var storageFaults = 0
        var unlinkedAdapters = 0
    }

    let ids: [NodeID]
    /// The free devices decrease with each assignment.
    private(set) var facts: [NodeFacts]
    /// Whether a VM also needs the memory of QEMU itself. A requested start counts that memory for the VMs that started before it.
    var countsOverhead = false
    private var freeMiB: [Int]
    /// It adds to the capacity of a node, but not to its rank, because reclaiming shrinks the caches of other guests.
    private let reclaimableMiB: [Int]
    /// The number of VMs of each group, by node.
    private var groups: [String: [Int]] = [:]
    /// The result of each requirement by node; empty if no node is known to fail it.
    private var results: [StartRequirement: [UnmetRequirement?]] = [:]
    private let check: StartCheck
    private let images: [ImageName: LibraryImage]
    private let ruleSets: [RuleSetName: FirewallRuleSet]
    private let hasFaults: Bool

    /// - Parameter leaving: The VMs among `others` that are about to be placed.
    init(
        _ nodes: [NodeID: NodeFacts], others: some Sequence<ClusterMachine>, leaving: Set<VMName>, images: [ImageName: LibraryImage],
        ruleSets: [RuleSetName: FirewallRuleSet]
    ) {
        (self.images, self.ruleSets) = (images, ruleSets)
        check = StartCheck(among: nodes.values)
        hasFaults = nodes.values.contains { $0.condition?.hasFaults == true }
        ids = nodes.keys.sorted()
        facts = ids.compactMap { nodes[$0] }
        freeMiB = facts.map(\.memoryAvailableMiB)
        reclaimableMiB = facts.map { $0.memoryReclaimableMiB ?? 0 }
        for machine in others where machine.policy != nil && machine.desired == .running && !leaving.contains(machine.name) {
            if let index = ids.firstIndex(of: machine.owner) { joinGroups(of: machine, at: index) }
        }
    }

    /// Scores the nodes that can and may run a VM.
    mutating func scores(for machine: ClusterMachine) -> [Score] {
        let policy = machine.policy ?? MachinePolicy()
        let (apart, together) = (policy.apart.flatMap { groups[$0] }, policy.together.flatMap { groups[$0] })
        let (isRunning, neededMiB, overheadMiB) = (machine.desired == .running, machine.neededMemory, machine.uncountedMemory)
        let shortfalls = shortfalls(for: machine)
        var scores: [Score] = []
        scores.reserveCapacity(ids.count)
        for index in ids.indices {
            let capacityMiB = freeMiB[index] + reclaimableMiB[index] - (countsOverhead(at: index) ? overheadMiB : 0)
            guard !isRunning || capacityMiB >= neededMiB && shortfalls?[index].obstacle == nil,
                policy.possibleOwners.isEmpty || policy.possibleOwners.contains(facts[index].node)
            else { continue }
            scores.append(
                Score(
                    storageFaults: shortfalls?[index].storageFaults ?? 0, isQuarantined: facts[index].isQuarantined,
                    isEmulated: facts[index].acceleration != .kvm,
                    unlinkedAdapters: shortfalls?[index].unlinkedAdapters ?? 0, antiAffinityPeers: apart?[index] ?? 0,
                    affinityPeers: together?[index] ?? 0,
                    preference: policy.preferredOwners.firstIndex(of: facts[index].node) ?? policy.preferredOwners.count,
                    freeMiB: freeMiB[index], index: index))
        }
        return scores
    }

    /// Places a VM on a node.
    mutating func assign(_ machine: ClusterMachine, to index: Int) {
        freeMiB[index] -= machine.neededMemory + (countsOverhead(at: index) ? machine.uncountedMemory : 0)
        if machine.desired == .running {
            for name in machine.machine.definition.hostDevices { facts[index].freeDevices?[name]? -= 1 }
        }
        joinGroups(of: machine, at: index)
    }

    /// Explains why no node can run a VM. In a large cluster it lists only a few nodes, the possible owners first.
    ///
    /// - Parameter node: Limits the explanation to one node of the pool.
    mutating func rejection(of machine: ClusterMachine, on node: NodeName? = nil) -> String {
        guard !ids.isEmpty else { return "No node is available to run VMs." }
        let owners = machine.policy?.possibleOwners ?? []
        let allowed = ids.indices.filter { owners.contains(facts[$0].node) }
        let few = (allowed + ids.indices.filter { !allowed.contains($0) }).prefix(ids.count <= 5 ? 5 : 3).sorted()
        let listed = node == nil ? few : ids.indices.filter { facts[$0].node == node }
        let shortfalls = shortfalls(for: machine)
        var reasons = listed.compactMap { index -> String? in
            let overheadMiB = countsOverhead(at: index) ? machine.uncountedMemory : 0
            let (name, free) = (facts[index].node, freeMiB[index] + reclaimableMiB[index] - overheadMiB)
            if !owners.isEmpty, !owners.contains(name) { return "\(name) is not a possible owner" }
            guard machine.desired == .running else { return nil }
            if let obstacle = shortfalls?[index].obstacle { return obstacle.text }
            guard free < machine.neededMemory else { return nil }
            let kind = facts[index].memoryCapacityAdjective
            return "\(name) has \(max(free, 0)) MiB of \(kind) memory, but the VM needs \(machine.neededMemory) MiB"
        }
        if node == nil, listed.count < ids.count { reasons.append("the other \(ids.count - listed.count) nodes cannot run the VM either") }
        return reasons.joined(separator: "; ") + "."
    }

    /// The obstacle of the node that comes closest to running a VM that no node can run.
    mutating func rejectionCause(of machine: ClusterMachine) -> VMForecast.Cause {
        let shortfalls = shortfalls(for: machine)
        let owners = machine.policy?.possibleOwners ?? []
        var cause: VMForecast.Cause = ids.isEmpty ? .noNode : .possibleOwners
        for index in ids.indices where owners.isEmpty || owners.contains(facts[index].node) {
            guard let obstacle = shortfalls?[index].obstacle else { return .capacity }
            if obstacle.cause != .incompatible || cause == .possibleOwners { cause = obstacle.cause }
        }
        return cause
    }

    /// Evaluates the ``StartRequirement``s of a VM for each node; nil if no node is known to fail any.
    private mutating func shortfalls(for machine: ClusterMachine) -> [Shortfall]? {
        var requirements = StartRequirement.platform(for: machine) + StartRequirement.networks(for: machine)
        if hasFaults { requirements += StartRequirement.probed(for: machine, images: images, ruleSets: ruleSets) }
        var shortfalls: [Shortfall]?
        for requirement in requirements {
            let found = result(of: requirement)
            guard !found.isEmpty else { continue }
            if shortfalls == nil { shortfalls = Array(repeating: Shortfall(), count: ids.count) }
            for index in found.indices {
                guard let unmet = found[index] else { continue }
                if unmet.severity == .blocking, shortfalls?[index].obstacle == nil { shortfalls?[index].obstacle = unmet }
                if unmet.cause == .storage { shortfalls?[index].storageFaults += 1 }
                if unmet.cause == .network { shortfalls?[index].unlinkedAdapters += 1 }
            }
        }
        guard machine.machine.definition.hasHostDevices else { return shortfalls }
        var all = shortfalls ?? Array(repeating: Shortfall(), count: ids.count)
        for index in ids.indices where all[index].obstacle == nil {
            all[index].obstacle = facts[index].deviceShortage(for: machine.machine.definition).map {
                UnmetRequirement(severity: .blocking, cause: .device, text: "\(facts[index].node) \($0)")
            }
        }
        return all
    }

    /// An unknown fact does not count, because it must not block or redirect a failover.
    private mutating func result(of requirement: StartRequirement) -> [UnmetRequirement?] {
        if let known = results[requirement] { return known }
        var found = facts.map { node in check.unmet(requirement, on: node).flatMap { $0.severity > .unknown ? $0 : nil } }
        if found.allSatisfy({ $0 == nil }) { found = [] }
        results[requirement] = found
        return found
    }

    /// A node with dynamic memory starts a VM only if it can commit all its memory. See ``MemoryWait``.
    private func countsOverhead(at index: Int) -> Bool { countsOverhead || facts[index].memoryReclaimableMiB != nil }

    private mutating func joinGroups(of machine: ClusterMachine, at index: Int) {
        let count = ids.count
        for case let group? in [machine.policy?.apart, machine.policy?.together] {
            groups[group, default: Array(repeating: 0, count: count)][index] += 1
        }
    }
}
