import ClusterModel

/// Where machines go that have to leave their node, all decided at once.
public struct Placement: Hashable, Sendable {
    public var nodes: [VMName: NodeID] = [:]
    /// Those that no node can take, each with a sentence.
    public var left: [VMName: String] = [:]
    public init() {}
}

/// Gives each machine a node, those of high priority first and then the largest, since they fit worst.
///
/// Among the nodes that can run a machine and may, it is one with KVM; then one whose bridges have a link; then one that keeps it apart from those it must be apart from; then one that has those it
/// belongs to; then the one that it prefers; then the one that has the most memory free.
///
/// Pure, and the same for the same input: what a node has free was asked before.
///
/// - Parameters:
///   - machines: Those that are not to run need no memory, and get a node all the same.
///   - nodes: What each node that may take machines can offer.
///   - others: Every machine of the cluster, for those that belong together or apart.
public func place(
    _ machines: some Sequence<ClusterMachine>, on nodes: [NodeID: NodeFacts], beside others: some Sequence<ClusterMachine> = []
) -> Placement {
    var room = Room(nodes, others: others, leaving: Set(machines.map(\.name)))
    var placement = Placement()
    for machine in machines.sorted(by: comesBefore) {
        switch room.choose(for: machine) {
        case .success(let node): placement.nodes[machine.name] = node
        case .failure(let reason): placement.left[machine.name] = reason.sentence
        }
    }
    return placement
}

extension ClusterMachine {
    fileprivate var neededMemory: Int { desired == .running ? machine.definition.memoryMiB : 0 }
    public var rank: Int { (policy ?? MachinePolicy()).priority.position }
}

private func comesBefore(_ left: ClusterMachine, _ right: ClusterMachine) -> Bool {
    (left.rank, right.neededMemory, left.name) < (right.rank, left.neededMemory, right.name)
}

private struct NoRoom: Error {
    var sentence: String
}

/// What is left of the nodes while one machine after the other gets its place.
private struct Room {
    private let nodes: [(id: NodeID, facts: NodeFacts)]
    private var free: [NodeID: Int]
    /// How many machines with a word are on a node.
    private var words: [NodeID: [String: Int]] = [:]
    /// The result of ``NodeFacts/cpuObstacle(for:)`` on each node. Many VMs share one CPU, and comparing its features is slow.
    private var cpuObstacles: [VirtualCPU: [NodeID: String]] = [:]

    private struct VirtualCPU: Hashable {
        var model: String
        var features: [String]?
        var addressBits: Int?
    }

    private mutating func cpuObstacles(for definition: VMDefinition) -> [NodeID: String] {
        let cpu = VirtualCPU(model: definition.cpuModel, features: definition.cpuFeatures, addressBits: definition.addressBits)
        if let known = cpuObstacles[cpu] { return known }
        var found: [NodeID: String] = [:]
        for (id, facts) in nodes { found[id] = facts.cpuObstacle(for: definition) }
        cpuObstacles[cpu] = found
        return found
    }

    init(_ nodes: [NodeID: NodeFacts], others: some Sequence<ClusterMachine>, leaving: Set<VMName>) {
        self.nodes = nodes.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        free = nodes.mapValues(\.memoryAvailableMiB)
        for machine in others where !leaving.contains(machine.name) && machine.desired == .running { note(machine, on: machine.owner) }
    }

    private mutating func note(_ machine: ClusterMachine, on node: NodeID) {
        for word in [machine.policy?.apart, machine.policy?.together].compactMap(\.self) {
            words[node, default: [:]][word, default: 0] += 1
        }
    }

    mutating func choose(for machine: ClusterMachine) -> Result<NodeID, NoRoom> {
        let policy = machine.policy ?? MachinePolicy()
        var reasons: [String] = []
        var fitting: [(id: NodeID, facts: NodeFacts)] = []
        let obstacles = cpuObstacles(for: machine.machine.definition)
        for (id, facts) in nodes {
            if let lack = facts.lack(for: machine, free: free[id] ?? 0, cpuObstacle: obstacles[id]) {
                reasons.append("\(facts.node) \(lack)")
            } else {
                fitting.append((id, facts))
            }
        }
        // Emulation is many times slower, which outweighs every placement preference.
        if fitting.contains(where: { $0.facts.acceleration == .kvm }) { fitting.removeAll { $0.facts.acceleration != .kvm } }
        // A dead switch takes the network from all nodes, and then none is worse than the others.
        func lost(_ facts: NodeFacts) -> Int {
            machine.machine.definition.interfaces.count(where: facts.isUnlinked)
        }
        func count(_ word: String?, _ id: NodeID) -> Int { word.flatMap { words[id]?[$0] } ?? 0 }
        func preference(_ facts: NodeFacts) -> Int { policy.preferredOwners.firstIndex(of: facts.node) ?? policy.preferredOwners.count }
        let best = fitting.min { left, right in
            (
                lost(left.facts), count(policy.apart, left.id), count(policy.together, right.id), preference(left.facts),
                free[right.id] ?? 0, left.id
            )
                < (
                    lost(right.facts), count(policy.apart, right.id), count(policy.together, left.id), preference(right.facts),
                    free[left.id] ?? 0, right.id
                )
        }
        guard let best else {
            return .failure(
                NoRoom(sentence: nodes.isEmpty ? "No node is available to run VMs." : reasons.joined(separator: "; ") + "."))
        }
        free[best.id]? -= machine.neededMemory
        note(machine, on: best.id)
        return .success(best.id)
    }
}

extension NodeFacts {
    /// Why a node cannot run a machine, or may not; nil when it can.
    ///
    /// - Parameter free: Memory in MiB that is left on it.
    func lack(for machine: ClusterMachine, free: Int) -> String? {
        lack(for: machine, free: free, cpuObstacle: cpuObstacle(for: machine.machine.definition))
    }

    fileprivate func lack(for machine: ClusterMachine, free: Int, cpuObstacle: String?) -> String? {
        let owners = machine.policy?.possibleOwners ?? []
        if !owners.isEmpty, !owners.contains(node) { return "is not a possible owner" }
        guard machine.desired == .running else { return nil }
        let (definition, needed) = (machine.machine.definition, machine.neededMemory)
        if let cpuObstacle { return cpuObstacle }
        if let obstacle = machine.savedState?.obstacle(on: self) { return obstacle }
        if free < needed { return "has \(max(free, 0)) MiB of free memory, but the VM needs \(needed) MiB" }
        if !machineTypes.contains(definition.machineType) { return "does not support the machine type \(definition.machineType)" }
        if let lack = definition.interfaces.lazy.compactMap({ self.lack(for: $0) }).first { return lack }
        if let package = missingPackages?.first(where: definition.needs) { return "lacks the Debian package \(package.rawValue)" }
        return nil
    }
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
            ? "The VM reached its failure limit: \(count) \(count == 1 ? "failover" : "failovers") within \(limit.hours) h." : nil
    }
}
