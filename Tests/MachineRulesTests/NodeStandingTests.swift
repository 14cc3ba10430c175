import MachineRules
import Testing

@Suite("What a node may do with its machines, by its quorum")
struct NodeStandingTests {
    private let open = PartitionFacts(isQuorate: true, isRingDecided: true, isEpochOpen: true)
    private let lost = PartitionFacts(isQuorate: false, isRingDecided: true, isEpochOpen: false)
    private let undecided = PartitionFacts(isQuorate: true, isRingDecided: false, isEpochOpen: false)

    /// - Parameter steps: What is known, and when.
    private func phase(after steps: [(PartitionFacts, Duration)]) -> NodeStanding.Phase {
        var standing = NodeStanding(now: .zero)
        for (facts, now) in steps { standing.step(facts, now: now, secondsUntilStop: 60) }
        return standing.phase
    }

    @Test("Quorum lost: machines are held at once, and end after the time that is set")
    func lostAndGivenUp() {
        #expect(phase(after: [(open, .seconds(1))]) == .open)
        #expect(phase(after: [(open, .seconds(1)), (lost, .seconds(10))]) == .lost(since: .seconds(10)))
        #expect(phase(after: [(open, .seconds(1)), (lost, .seconds(10)), (lost, .seconds(69))]) == .lost(since: .seconds(10)))
        #expect(phase(after: [(open, .seconds(1)), (lost, .seconds(10)), (lost, .seconds(70))]) == .givenUp(after: 60))
        #expect(phase(after: [(open, .seconds(1)), (lost, .seconds(10)), (lost, .seconds(70)), (open, .seconds(71))]) == .open)
    }

    @Test("A new ring changes nothing until the limit")
    func undecidedRing() {
        let began = Duration.seconds(2)
        let almost = began + NodeStanding.undecidedLimit - .milliseconds(1)
        let steps = [(open, Duration.seconds(1)), (undecided, began), (undecided, almost)]
        #expect(phase(after: steps) == .undecided(since: began))
        #expect(phase(after: steps + [(undecided, almost + .milliseconds(1))]) == .lost(since: almost + .milliseconds(1)))
    }

    /// Goal: an upgrade or a crash of the service is nothing to the guests, also on a busy host.
    @Test("A service that has just started takes its time to find the cluster; one that finds no quorum does not")
    func started() {
        #expect(phase(after: [(undecided, .seconds(15))]) == .undecided(since: .zero))
        #expect(phase(after: [(undecided, NodeStanding.startLimit)]) == .lost(since: NodeStanding.startLimit))
        #expect(phase(after: [(lost, .seconds(1))]) == .lost(since: .seconds(1)))
    }

    @Test("Every combination of facts: only all three together open anything", arguments: 0..<8)
    func facts(mask: Int) {
        let facts = PartitionFacts(isQuorate: mask & 1 != 0, isRingDecided: mask & 2 != 0, isEpochOpen: mask & 4 != 0)
        #expect((phase(after: [(facts, .zero)]) == .open) == (mask == 7))
        // Known to be lost: it was decided about this ring that it has none, whatever the log thinks.
        let isLost = phase(after: [(open, .seconds(1)), (facts, .seconds(2))]) == .lost(since: .seconds(2))
        #expect(isLost == (mask & 3 == 2))
    }
}
