import ClusterModel

/// The capacity and the affinity groups of the nodes, while VMs are placed on them one at a time.
///
/// Nodes are addressed by index and compatibility is cached, because a failover can place thousands of VMs on dozens of nodes.
struct NodePool {
    /// How well a node suits a VM. The properties are in order of importance, and the lowest score wins.
    struct Score: Comparable {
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
            if left.isQuarantined != right.isQuarantined { return right.isQuarantined }
            if left.isEmulated != right.isEmulated { return right.isEmulated }
            return (left.unlinkedAdapters, left.antiAffinityPeers, right.affinityPeers, left.preference, right.freeMiB, left.index)
                < (right.unlinkedAdapters, right.antiAffinityPeers, left.affinityPeers, right.preference, left.freeMiB, right.index)
        }
    }

    private struct VirtualCPU: Hashable {
        var model: String
        var features: [String]?
        var addressBits: Int?

        /// Omits the features, which are slow to hash and equal for most VMs.
        func hash(into hasher: inout Hasher) { hasher.combine(model) }
    }

    /// Everything in a definition that ``NodeFacts/hardwareObstacle(for:)`` reads.
    private struct Hardware: Hashable {
        var machineType: String
        var links: [String]
        var trunks: [NetworkName]
        var packages: [HostPackage]
    }

    private struct HardwareSupport {
        var obstacle: String?
        var unlinkedAdapters: Int
    }

    let ids: [NodeID]
    let facts: [NodeFacts]
    /// Whether a VM also needs the memory of QEMU itself. A requested start counts that memory for the VMs that started before it.
    var countsOverhead = false
    private var freeMiB: [Int]
    /// The number of VMs of each group, by node.
    private var groups: [String: [Int]] = [:]
    private var cpuCache: [VirtualCPU: [String?]] = [:]
    private var hardwareCache: [Hardware: [HardwareSupport]] = [:]
    private var faultCache: [HostNeeds: [NodeObstacle?]] = [:]
    private let images: [ImageName: LibraryImage]
    private let isDegraded: Bool

    /// - Parameter leaving: The VMs among `others` that are about to be placed.
    init(_ nodes: [NodeID: NodeFacts], others: some Sequence<ClusterMachine>, leaving: Set<VMName>, images: [ImageName: LibraryImage]) {
        self.images = images
        isDegraded = nodes.values.contains { $0.condition?.isDegraded == true }
        ids = nodes.keys.sorted()
        facts = ids.compactMap { nodes[$0] }
        freeMiB = facts.map(\.memoryAvailableMiB)
        for machine in others where machine.policy != nil && machine.desired == .running && !leaving.contains(machine.name) {
            if let index = ids.firstIndex(of: machine.owner) { joinGroups(of: machine, at: index) }
        }
    }

    /// Scores the nodes that can and may run a VM.
    mutating func scores(for machine: ClusterMachine) -> [Score] {
        let policy = machine.policy ?? MachinePolicy()
        let cpu = cpuObstacles(for: machine.machine.definition)
        let hardware = support(for: machine.machine.definition)
        let (apart, together) = (policy.apart.flatMap { groups[$0] }, policy.together.flatMap { groups[$0] })
        let (isRunning, neededMiB) = (machine.desired == .running, machine.neededMemory + overheadMiB(of: machine))
        let faults = faults(for: machine)
        var scores: [Score] = []
        scores.reserveCapacity(ids.count)
        for index in ids.indices {
            guard
                !isRunning || freeMiB[index] >= neededMiB && cpu[index] == nil && hardware[index].obstacle == nil && faults?[index] == nil,
                policy.possibleOwners.isEmpty || policy.possibleOwners.contains(facts[index].node)
            else { continue }
            scores.append(
                Score(
                    isQuarantined: facts[index].isQuarantined == true, isEmulated: facts[index].acceleration != .kvm,
                    unlinkedAdapters: hardware[index].unlinkedAdapters,
                    antiAffinityPeers: apart?[index] ?? 0, affinityPeers: together?[index] ?? 0,
                    preference: policy.preferredOwners.firstIndex(of: facts[index].node) ?? policy.preferredOwners.count,
                    freeMiB: freeMiB[index], index: index))
        }
        return scores
    }

    /// Places a VM on a node.
    mutating func assign(_ machine: ClusterMachine, to index: Int) {
        freeMiB[index] -= machine.neededMemory + overheadMiB(of: machine)
        joinGroups(of: machine, at: index)
    }

    /// Explains why no node can run a VM. In a large cluster it lists only a few nodes, the possible owners first.
    ///
    /// - Parameter node: Limits the explanation to one node of the pool.
    mutating func rejection(of machine: ClusterMachine, on node: NodeName? = nil) -> String {
        guard !ids.isEmpty else { return "No node is available to run VMs." }
        let cpu = cpuObstacles(for: machine.machine.definition)
        let owners = machine.policy?.possibleOwners ?? []
        let allowed = ids.indices.filter { owners.contains(facts[$0].node) }
        let few = (allowed + ids.indices.filter { !allowed.contains($0) }).prefix(ids.count <= 5 ? 5 : 3).sorted()
        let listed = node == nil ? few : ids.indices.filter { facts[$0].node == node }
        let faults = faults(for: machine)
        var reasons = listed.compactMap { index in
            facts[index].lack(for: machine, free: freeMiB[index] - overheadMiB(of: machine), cpuObstacle: cpu[index], fault: faults?[index])
                .map { facts[index].node.rawValue + " " + $0 }
        }
        if node == nil, listed.count < ids.count { reasons.append("the other \(ids.count - listed.count) nodes cannot run the VM either") }
        return reasons.joined(separator: "; ") + "."
    }

    /// The obstacle of the node that comes closest to running a VM that no node can run.
    mutating func rejectionCause(of machine: ClusterMachine) -> VMForecast.Cause {
        let cpu = cpuObstacles(for: machine.machine.definition)
        let hardware = support(for: machine.machine.definition)
        let faults = faults(for: machine)
        let owners = machine.policy?.possibleOwners ?? []
        var cause: VMForecast.Cause = ids.isEmpty ? .noNode : .possibleOwners
        for index in ids.indices where owners.isEmpty || owners.contains(facts[index].node) {
            if cpu[index] == nil, hardware[index].obstacle == nil {
                guard let fault = faults?[index] else { return .capacity }
                cause = fault.cause
            } else if cause == .possibleOwners {
                cause = .incompatible
            }
        }
        return cause
    }

    /// The obstacles from the condition of each node and from the VM's saved state; nil if there can be none.
    private mutating func faults(for machine: ClusterMachine) -> [NodeObstacle?]? {
        guard isDegraded || machine.savedState != nil else { return nil }
        let needs = HostNeeds(of: machine, images: images)
        let found = faultCache[needs] ?? facts.map { $0.condition?.obstacle(for: needs) }
        faultCache[needs] = found
        guard let image = machine.savedState else { return found }
        return zip(found, facts).map { fault, node in fault ?? image.obstacle(on: node).map { NodeObstacle(cause: .incompatible, text: $0) }
        }
    }

    private func overheadMiB(of machine: ClusterMachine) -> Int {
        countsOverhead ? machine.machine.definition.hostMemoryMiB - machine.machine.definition.memoryMiB : 0
    }

    private mutating func joinGroups(of machine: ClusterMachine, at index: Int) {
        let count = ids.count
        for case let group? in [machine.policy?.apart, machine.policy?.together] {
            groups[group, default: Array(repeating: 0, count: count)][index] += 1
        }
    }

    private mutating func cpuObstacles(for definition: VMDefinition) -> [String?] {
        let key = VirtualCPU(model: definition.cpuModel, features: definition.cpuFeatures, addressBits: definition.addressBits)
        if let known = cpuCache[key] { return known }
        let found = facts.map { $0.cpuObstacle(for: definition) }
        cpuCache[key] = found
        return found
    }

    private mutating func support(for definition: VMDefinition) -> [HardwareSupport] {
        let key = Hardware(
            machineType: definition.machineType, links: definition.interfaces.map(\.link),
            trunks: definition.interfaces.compactMap { $0.vlans == nil ? nil : $0.network },
            packages: HostPackage.allCases.filter(definition.needs))
        if let known = hardwareCache[key] { return known }
        let found = facts.map {
            HardwareSupport(
                obstacle: $0.hardwareObstacle(for: definition), unlinkedAdapters: definition.interfaces.count(where: $0.isUnlinked))
        }
        hardwareCache[key] = found
        return found
    }
}
