import ClusterModel
import ClusterRules
import Simulation
import Testing

@Suite("Automatic balancing")
struct BalancingTests {
    @Test("Under a steady load the cluster settles, and stays settled after all time limits have expired")
    func settles() throws {
        var (before, after) = (0.0, 0.0)
        for seed in UInt64(0)..<30 {
            var world = BalancingWorld(seed: seed)
            let initial = world.overload
            // Noise can admit a borderline migration at any time, but never a second one of the same VM.
            for hasFaults in [true, true, true, false] {
                world.hasFaults = hasFaults
                try world.run(minutes: 60)
                world.skip(minutes: 31 * 24 * 60)
            }
            let count = world.moves.count
            try world.run(minutes: 15)
            #expect(world.moves.count == count, "seed \(seed)")
            #expect(Set(world.moves.map(\.move.machine)).count == count, "seed \(seed): a VM moved twice")
            #expect(world.overload <= initial, "seed \(seed)")
            before += initial
            after += world.overload
        }
        #expect(after < before / 4)
    }

    @Test("A load that follows the migrated VMs never sends one back", arguments: UInt64(0)..<10)
    func noPingPong(seed: UInt64) throws {
        var world = BalancingWorld(seed: seed)
        world.cluster.state.balancing = BalancingChange(isEnabled: true, cpuPercent: 40, memoryPercent: 100).applied(to: nil)
        for _ in 0..<12 {
            let busy = world.cluster.state.node(named: world.moves.last?.move.to ?? NodeName(unchecked: "n1"))?.id
            world.demand = world.cluster.state.machines.mapValues { $0.owner == busy ? 1 : 0.02 }
            try world.run(minutes: 15)
            world.skip(minutes: 4 * 60)
        }
        #expect(!world.moves.isEmpty)
    }

    @Test("Short peaks move nothing, and neither does a sustained load by default or during a drain")
    func restraint() throws {
        var world = BalancingWorld(seed: 1)
        let settings = BalancingChange(isEnabled: true, cpuPercent: 40, memoryPercent: 100).applied(to: nil)
        let first = try #require(world.cluster.state.coordinator)
        let last = try #require(world.cluster.state.nodes.keys.max())
        let peak = world.cluster.state.machines.mapValues { $0.owner == first ? 1.0 : 0 }
        world.cluster.state.balancing = settings
        for round in 0..<10 {
            world.demand = round.isMultiple(of: 2) ? [:] : peak
            try world.run(minutes: 3)
        }
        world.cluster.state.balancing = nil
        try world.run(minutes: 20)
        world.cluster.state.balancing = settings
        world.cluster.state.nodes[last]?.service = .draining
        try world.run(minutes: 20)
        #expect(world.moves.isEmpty)
        world.cluster.state.nodes[last]?.service = .active
        try world.run(minutes: 20)
        let event = try #require(world.cluster.state.history.first)
        #expect(event.sentence.hasPrefix("Automatic balancing is migrating vm") && event.cause?.hasPrefix("The CPU use of n1 was ") == true)
    }

    @Test("The prediction decides between the candidates, and a VM that does not converge is not tried again at once")
    func cheapest() throws {
        var cluster = GeneratedCluster(nodes: 2, machines: 40, seed: 3)
        let settings = BalancingChange(isEnabled: true, memoryPercent: 100).applied(to: nil)
        cluster.state.balancing = settings
        let (state, facts, time) = (cluster.state, cluster.facts, WallTime(milliseconds: 0))
        let samples = facts.mapValues {
            PressureSample(
                cpu: $0.node.rawValue == "n1" ? 0.9 : 0.1, cpuCount: 32, machines: state.machines.mapValues { _ in 0.5 }, facts: $0,
                overcommitPercent: nil)
        }
        var rule = AutomaticBalancing()
        for seconds in [0, 300] { rule.record(samples, settings: settings, at: .seconds(seconds)) }
        let candidates = rule.candidates(in: state, facts: facts, at: time)
        try #require(candidates.count == 4)
        for cheap in candidates {
            var copy = rule
            let durations = Dictionary(uniqueKeysWithValues: candidates.map { ($0.move.machine, $0 == cheap ? 1_000.0 : 60_000) })
            #expect(copy.select(from: candidates, milliseconds: durations, in: state, at: .seconds(300)) == cheap.move)
        }
        #expect(rule.select(from: candidates, milliseconds: [:], in: state, at: .seconds(300)) == nil)
        #expect(Set(rule.candidates(in: state, facts: facts, at: time)).isDisjoint(with: candidates))
    }

    @Test("A change keeps the settings that it omits, and values out of range are rejected")
    func settings() throws {
        var state = GeneratedCluster(nodes: 2, machines: 0, seed: 0).state
        let place = CommandPlace(index: 1, time: WallTime(milliseconds: 0))
        for change in [BalancingChange(cpuPercent: 70), BalancingChange(isEnabled: true)] {
            try apply(.setBalancing(change: change), at: place, to: &state)
        }
        for change in [BalancingChange(cpuPercent: 19), BalancingChange(memoryPercent: 101), BalancingChange(sustainedSeconds: .max)] {
            #expect(throws: CommandRejection.self) { try apply(.setBalancing(change: change), at: place, to: &state) }
        }
        #expect(state.history.last?.sentence == "Automatic balancing is on. The thresholds are 70% CPU and 80% memory for 300 s.")
    }
}
