import ClusterModel
import ClusterRules
import SeededRandom
import Simulation
import Testing

/// Drives ``AutomaticBalancing`` with noisy loads, saturated hosts, failed migrations and changes of the leader.
///
/// It checks the placement rules and the limits for each migration, independently of the rule.
struct BalancingWorld {
    static let cpuCount = 24
    var cluster: GeneratedCluster
    /// The share of its vCPUs that each VM would use on an idle host.
    var demand: [VMName: Double] = [:]
    /// Whether measurements are noisy, migrations fail and leaders change.
    var hasFaults = true
    private(set) var moves: [(move: BalanceMove, minute: Int)] = []
    private(set) var minute = 0
    private var rule = AutomaticBalancing()
    private var random: SeededGenerator

    init(seed: UInt64) {
        random = SeededGenerator(seed: seed)
        let nodes = 2 + random.below(5)
        cluster = GeneratedCluster(nodes: nodes, machines: nodes * 12, seed: seed)
        cluster.state.balancing = BalancingChange(isEnabled: true).applied(to: nil)
        for name in cluster.state.machines.keys.sorted() { demand[name] = Double(random.below(100)) / 100 }
    }

    /// The sum of all use above the thresholds, without noise.
    var overload: Double {
        cluster.facts.sorted { $0.key < $1.key }.reduce(0) { sum, node in
            let sample = sample(node.value, running(on: node.key), noise: 1)
            return sum + max(sample.cpu - 0.8, 0) + max(sample.memory - 0.8, 0)
        }
    }

    /// Lets time pass without measurements.
    mutating func skip(minutes: Int) {
        minute += minutes
        rule = AutomaticBalancing()
    }

    mutating func run(minutes: Int) throws { for _ in 0..<minutes { try step() } }

    private func running(on node: NodeID) -> [ClusterMachine] { cluster.state.machines(ownedBy: node).filter { $0.desired == .running } }

    private func sample(_ facts: NodeFacts, _ machines: [ClusterMachine], noise: Double) -> PressureSample {
        let cpus = machines.reduce(0.0) { $0 + demand[$1.name, default: 0] * Double($1.machine.definition.vcpus) }
        let wanted = cpus * noise / Double(Self.cpuCount)
        let shares = machines.map { ($0.name, demand[$0.name, default: 0] * noise / max(wanted, 1)) }
        return PressureSample(
            cpu: min(wanted, 1), cpuCount: Self.cpuCount, machines: Dictionary(uniqueKeysWithValues: shares), facts: facts,
            overcommitPercent: nil)
    }

    private mutating func step() throws {
        minute += 1
        if hasFaults, random.chance(10) { rule = AutomaticBalancing() }
        let (now, facts) = (Duration.seconds(minute * 60), cluster.facts)
        let place = CommandPlace(index: UInt64(minute), time: WallTime(milliseconds: Int64(minute) * 60_000))
        var samples: [NodeID: PressureSample] = [:]
        for (id, node) in facts.sorted(by: { $0.key < $1.key }) {
            let noise = hasFaults ? 0.97 + Double(random.below(7)) / 100 : 1
            samples[id] = sample(node, running(on: id), noise: noise)
        }
        rule.record(samples, settings: cluster.state.balancing ?? BalancingSettings(), at: now)
        let candidates = rule.candidates(in: cluster.state, facts: facts, at: place.time)
        var milliseconds: [VMName: Double] = [:]
        // One VM in ten never converges.
        for candidate in candidates where !candidate.move.machine.rawValue.hasSuffix("7") {
            milliseconds[candidate.move.machine] = Double(1_000 + random.below(20_000))
        }
        guard let move = rule.select(from: candidates, milliseconds: milliseconds, in: cluster.state, at: now) else { return }
        let machine = try #require(cluster.state.machines[move.machine])
        let destination = try #require(cluster.state.node(named: move.to)).id
        try check(move, of: machine, to: destination)
        try apply(.recordBalancing(move: move), at: place, to: &cluster.state)
        if hasFaults, random.chance(100) { return }
        cluster.state.machines[move.machine]?.owner = destination
        moves.append((move, minute))
    }

    private func check(_ move: BalanceMove, of machine: ClusterMachine, to destination: NodeID) throws {
        let (policy, definition) = (machine.policy ?? MachinePolicy(), machine.machine.definition)
        let facts = try #require(cluster.facts[destination])
        func peers(_ group: KeyPath<MachinePolicy, String?>, on node: NodeID) -> Int {
            guard let label = policy[keyPath: group] else { return 0 }
            return running(on: node).count { $0.name != machine.name && $0.policy?[keyPath: group] == label }
        }
        func preference(_ node: NodeName) -> Int { policy.preferredOwners.firstIndex(of: node) ?? .max }
        #expect(!move.machine.rawValue.hasSuffix("7") && policy.isExcludedFromBalancing != true)
        #expect(policy.possibleOwners.isEmpty || policy.possibleOwners.contains(move.to))
        #expect(preference(move.to) <= preference(move.from))
        #expect(peers(\.apart, on: destination) == 0)
        #expect(peers(\.together, on: destination) >= peers(\.together, on: machine.owner))
        #expect(facts.memoryAvailableMiB >= definition.memoryMiB && facts.bridges.contains(definition.interfaces[0].bridge))
        for earlier in moves where earlier.move.machine == move.machine {
            #expect(minute - earlier.minute >= 6 * 60 && earlier.move.from != move.to, "\(earlier.move), then \(move)")
        }
    }
}
