import ClusterModel
import ClusterRules
import SeededRandom
import Testing

@Suite("Debouncing of protection events")
struct AlertDebouncerTests {
    /// A leader that takes a sample every 5 seconds.
    private struct Leader {
        var debouncer = AlertDebouncer()
        var recorded: Set<ProtectionAlert> = []
        var events: [(second: Int, isLoss: Bool)] = []
        var second = 0

        mutating func sample(_ faults: [ProtectionAlert], times: Int = 1, isKnown: Bool = true, commits: Bool = true) {
            for _ in 0..<times {
                second += 5
                var sample = AlertSample()
                for fault in faults { sample.faults[fault] = "The cause." }
                sample.healthy = isKnown ? recorded.subtracting(faults) : []
                sample.runningVMs = Set(faults.compactMap(\.vm))
                guard let change = debouncer.change(after: sample, recorded: Array(recorded), at: .seconds(second)), commits else {
                    continue
                }
                #expect(recorded.isDisjoint(with: change.lost) && Set(faults).isSuperset(of: change.lost))
                #expect(sample.healthy.isSuperset(of: change.restored))
                recorded = recorded.union(change.lost).subtracting(change.restored)
                if !change.restored.isEmpty { events.append((second, false)) }
                if !change.lost.isEmpty { events.append((second, true)) }
            }
        }
    }
    private let link = ProtectionAlert(.clusterLink, node: StateFixture.id(2), item: "first cluster network")

    @Test("An outage has one event at each end, also if the leader changes or a proposal fails", arguments: UInt64(0)..<100)
    func outage(seed: UInt64) {
        var (random, leader) = (SeededGenerator(seed: seed), Leader())
        for faults in [[link], [], [link], []] {
            let (start, count, disturbance) = (leader.second, leader.events.count, Int.random(in: 0..<8, using: &random))
            let changesLeader = Bool.random(using: &random)
            for step in 0..<Int.random(in: 8...100, using: &random) {
                if step == disturbance, changesLeader { leader.debouncer = AlertDebouncer() }
                leader.sample(faults, commits: step != disturbance)
            }
            #expect(leader.events.dropFirst(count).map(\.isLoss) == [!faults.isEmpty])
            #expect((leader.events.last?.second ?? .max) - start <= 25)
        }
    }

    @Test("A link that flaps for two hours causes a few events, and the last one is true", arguments: UInt64(0)..<50)
    func flapping(seed: UInt64) {
        var (random, leader) = (SeededGenerator(seed: seed), Leader())
        let longest = Int.random(in: 1...40, using: &random)
        while leader.second < 7_200 {
            for faults in [[link], []] { leader.sample(faults, times: .random(in: 1...longest, using: &random)) }
        }
        #expect((1...9).contains(leader.events.count))
        leader.sample([], times: 200)
        #expect(leader.recorded.isEmpty)
        // After a stable period, the delay is short again.
        leader.sample([], times: 200)
        leader.events = []
        for faults in [[link], []] { leader.sample(faults, times: 3) }
        #expect(leader.events.map(\.isLoss) == [true, false])
    }

    @Test("Brief faults cause no event, and an unknown state clears no alert")
    func uncertainty() {
        var leader = Leader()
        for _ in 0..<10 {
            leader.sample([link], times: 2)
            leader.sample([], times: 6)
        }
        #expect(leader.events.isEmpty)
        leader.sample([link], times: 3)
        leader.sample([], times: 1_000, isKnown: false)
        #expect(leader.events.map(\.isLoss) == [true])
    }

    @Test("VMs that start one after another without protection share their events")
    func newVMs() {
        var leader = Leader()
        let vms = (1...100).map { ProtectionAlert(.failover, vm: StateFixture.uuid($0)) }
        for count in 0...130 { leader.sample(Array(vms.prefix(count))) }
        #expect(leader.events.count == 2 && leader.recorded == Set(vms))
    }
}
