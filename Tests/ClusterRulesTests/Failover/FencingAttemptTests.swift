import ClusterModel
import ClusterRules
import Testing

@Suite("What proves that a lost node writes nothing any more")
struct FencingAttemptTests {
    struct Row: Sendable {
        var levels: [FencingLevel]
        /// Those that succeed.
        var works: Set<FencingLevel>
        /// In the order in which they are tried.
        var tried: [FencingLevel]
        var isProven: Bool
    }
    static let rows = [
        Row(levels: [.reservations], works: [.reservations], tried: [.reservations], isProven: true),
        Row(levels: [.reservations], works: [], tried: [.reservations], isProven: false),
        Row(levels: [.reservations, .agent, .watchdog], works: [.reservations], tried: [.reservations], isProven: true),
        Row(levels: [.reservations, .agent, .watchdog], works: [.agent], tried: [.reservations, .agent], isProven: true),
        Row(levels: [.reservations, .agent, .watchdog], works: [.watchdog], tried: [.reservations, .agent, .watchdog], isProven: true),
        Row(levels: [.reservations, .agent, .watchdog], works: [], tried: [.reservations, .agent, .watchdog], isProven: false),
        // Switched on again it must not write either.
        Row(levels: [.agent, .reservations, .watchdog], works: [.agent, .reservations], tried: [.agent, .reservations], isProven: true),
        Row(levels: [.agent, .watchdog, .reservations], works: [.agent], tried: [.agent, .reservations], isProven: true),
    ]

    @Test("One proof is enough, and registrations go in any case", arguments: rows)
    func levels(row: Row) {
        var attempt = FencingAttempt(levels: row.levels)
        var tried: [FencingLevel] = []
        while let (level, isLast) = attempt.next {
            #expect(isLast == (level == row.levels.last || !row.works.isDisjoint(with: tried)))
            tried.append(level)
            attempt.note(row.works.contains(level) ? .proven("\(level) worked.") : .failed("\(level) failed."), of: level)
        }
        #expect(tried == row.tried)
        switch attempt.outcome {
        case .proven(let why): #expect(row.isProven && row.works.allSatisfy { !tried.contains($0) || why.contains("\($0) worked.") })
        case .failed(let why): #expect(!row.isProven && tried.allSatisfy { why.contains("\($0) failed.") })
        }
    }

    @Test(
        "A watchdog has reset its node after the lease and two timeouts, or one if it is precise", arguments: [(false, 24.2), (true, 13.2)])
    func watchdog(isPrecise: Bool, seconds: Double) throws {
        var node = try #require(StateFixture.cluster(nodes: 3).nodes.values.first)
        #expect(node.resetByWatchdog(after: .seconds(1_000)) == .failed("The node has no watchdog."))
        node.watchdogSeconds = 10
        node.isWatchdogPrecise = isPrecise
        let wait = Duration.milliseconds(Int((seconds * 1_000).rounded()))
        for (absence, isProven) in [(nil, false), (wait - .milliseconds(1), false), (wait, true)] as [(Duration?, Bool)] {
            let hasReset = if case .proven = node.resetByWatchdog(after: absence) { true } else { false }
            #expect(hasReset == isProven)
        }
    }
}
