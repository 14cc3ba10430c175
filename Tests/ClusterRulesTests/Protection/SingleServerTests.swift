import ClusterModel
import ClusterRules
import Testing

@Suite("The status of a single server")
struct SingleServerTests {
    private var state: ClusterState
    private let node: ClusterNode
    private let now = WallTime(milliseconds: 0)

    init() throws {
        var state = try StateFixture.cluster(nodes: 1, witness: .none)
        let node = try #require(state.nodes.values.first)
        let vm = StateFixture.machine("web")
        try apply(.addMachine(machine: vm, owner: node.id, epoch: 1), at: StateFixture.place(2), to: &state)
        try apply(.startMachine(machine: vm.name), at: StateFixture.place(3), to: &state)
        state.backends = [StateFixture.dataDisk: .local(LocalDisk(node: node.name, path: "/srv/local.img"))]
        self.state = state
        self.node = node
    }

    private var report: ProtectionReport {
        let assessment = ProtectionAssessment(of: state, forecast: state.failoverForecast(facts: [:], at: now), conditions: [:], at: now)
        return state.applyingAcknowledgments(to: assessment.report, facts: [:])
    }

    @Test("The lack of failover is stated, and is neither a problem nor a protection") func noFailover() {
        #expect(state.quorumWarnings.isEmpty)
        #expect(QuorumStanding(of: state, present: [node.id], witnessHolder: nil).sentence.contains("no failover"))
        #expect(report.summary.hasPrefix("Single server without failover. 1 VM has no backup plan and no replica."))
        #expect(report.machines.map(\.failover.state) == [.off])
        #expect(report.nodes.map(\.verdict) == [.critical])
        // The node reports no condition here, and that still counts.
        #expect(report.problems.map(\.kind) == [.node])
    }

    @Test("A missing backup keeps the verdict OK, but is not called free of problems") func missingBackup() {
        let healthy = ProtectionReport(problems: [], machines: report.machines)
        let result = state.applyingAcknowledgments(to: healthy, facts: [:])
        #expect(result.verdict == .ok && result.notices?.map(\.kind) == [.backup] && !result.summary.contains("No problems"))
    }

    @Test("One node with only shared storage still has a warning") mutating func sharedStorage() {
        state.backends = nil
        #expect(state.quorumWarnings.count == 1)
        #expect(report.problems.map(\.kind).contains(.quorum))
    }
}
