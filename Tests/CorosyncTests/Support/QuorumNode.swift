import TestSupport

/// A probe with a quorum device.
struct QuorumNode {
    let number: Int
    let probe: Probe

    init(_ number: Int, in cluster: TestCluster, vote: Bool? = nil) async throws {
        self.number = number
        probe = try cluster.probe(number)
        try await probe.ask("quorum")
        if let vote {
            try await probe.line("the first ring") { $0.event == "quorum-ring" }
            try await probe.ask("device apus-disk \(vote ? 1 : 0)")
        }
    }

    /// Runs a test with a cluster of two nodes whose quorum devices both vote.
    static func withVotingPair(_ body: (TestCluster, QuorumNode, QuorumNode) async throws -> Void) async throws {
        try await TestCluster.with(nodes: 2) { try await body($0, QuorumNode(1, in: $0, vote: true), QuorumNode(2, in: $0, vote: true)) }
    }

    /// Waits until this node counts so.
    func expect(quorate: Bool, total: Int? = nil, _ why: String, within limit: Duration = .seconds(15)) async throws {
        var last: ProbeLine?
        let isMet = try await eventually(within: limit / .seconds(1), every: 20) {
            last = try await probe.ask("info \(number)")
            return last?.quorate == quorate && (total == nil || last?.total == total)
        }
        if isMet { return }
        throw Unexpected(
            "\(why): node \(number) should be quorate=\(quorate) total=\(total.map(String.init) ?? "any"), but is \(String(describing: last))"
        )
    }

    /// Insists that the node stays as it is for some time.
    func stays(quorate: Bool, for time: Duration, _ why: String) async throws {
        let changed = try await waitForValue(within: time / .seconds(1)) { () -> ProbeLine? in
            let info = try await probe.ask("info \(number)")
            return info.quorate == quorate ? nil : info
        }
        if let changed { throw Unexpected("\(why): node \(number) changed: \(changed)") }
    }

    /// Waits for a ring of exactly these nodes, told after the mark.
    func ring(_ nodes: [Int], after mark: Int) async throws {
        try await probe.line("ring of \(nodes) at \(number)", after: mark) { $0.event == "quorum-ring" && $0.nodes?.sorted() == nodes }
    }
    func vote(_ text: String) async throws { try await probe.ask("vote \(text)") }
}
