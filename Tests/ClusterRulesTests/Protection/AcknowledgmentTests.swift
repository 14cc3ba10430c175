import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

extension ProtectedCluster {
    fileprivate mutating func report() -> ProtectionReport { state.applyingAcknowledgments(to: assess().report, facts: facts) }

    fileprivate mutating func endedAcknowledgments() -> Set<String> {
        let report = report()
        return state.endedAcknowledgments(in: report)
    }

    /// Acknowledges a problem without the checks of the node service, and returns its ID.
    @discardableResult
    fileprivate mutating func acknowledge(_ problem: ProtectionProblem?, reason: String = "Planned.") throws -> String {
        let problem = try #require(problem)
        let id = try #require(problem.id)
        let added = Acknowledgment(of: problem, id: id, user: "anna", reason: reason, at: WallTime(milliseconds: 0))
        state.level = ClusterState.consoleLevel
        try commit(.changeAcknowledgments(change: .add(acknowledgment: added)))
        return id
    }

    /// Sets the state of the storage path of node2.
    fileprivate mutating func setPath(isUp: Bool) { facts[StateFixture.id(2)]?.condition?.links[0].isUp = isUp }
}

@Suite("Causes of problems, and acknowledged warnings")
struct AcknowledgmentTests {
    private let n2 = StateFixture.id(2)

    /// The events of an acknowledgment that is withdrawn, and of one that expires. Each command is committed twice.
    static func events() throws -> [ClusterEvent] {
        var cluster = try ProtectedCluster()
        cluster.setPath(isUp: false)
        let warning = cluster.report().problems.first
        for removal in [AcknowledgmentChange.withdraw, AcknowledgmentChange.expire] {
            try cluster.acknowledge(warning)
            let id = try cluster.acknowledge(warning)
            for _ in 0..<2 { try cluster.commit(.changeAcknowledgments(change: removal(id))) }
        }
        #expect(cluster.state.acknowledgments == nil)
        return cluster.state.history
    }

    @Test("Each change has one event") func eventCodes() throws {
        let codes = ["warning-acknowledged", "acknowledgment-withdrawn", "warning-acknowledged", "acknowledgment-expired"]
        #expect(try Self.events().compactMap(\.code) == codes)
    }

    @Test("Two nodes without a witness have one problem, which cannot be acknowledged while it prevents a failover")
    func missingWitness() throws {
        var cluster = try ProtectedCluster()
        let plain = try StateFixture.cluster(nodes: 2, witness: .none)
        (cluster.state.witness, cluster.state.quorum, cluster.state.votes) = (plain.witness, plain.quorum, plain.votes)
        cluster.state.machines[VMName(unchecked: "vm1")]?.desired = .stopped
        let idle = cluster.report()
        #expect(idle.notices == nil && idle.problems.map(\.canAcknowledge) == [true])
        let id = try cluster.acknowledge(idle.problems.first)
        #expect(cluster.report().verdict == .ok && cluster.report().notices == nil)

        cluster.state.machines[VMName(unchecked: "vm1")]?.desired = .running
        let report = cluster.report()
        let causes = report.problems.filter { $0.causedBy == nil }
        #expect(report.verdict == .critical && report.summary == "1 problem needs attention. Failover does not work for 1 VM.")
        #expect(causes.map(\.kind) == [.quorum] && causes.map(\.canAcknowledge) == [false])
        #expect(cluster.endedAcknowledgments() == [id])
        try cluster.acknowledge(causes.first)
        #expect(cluster.report().problems == report.problems)
    }

    @Test("An acknowledgment lasts while its warning is unchanged or unknown, and is in the configuration backup")
    func lifetime() throws {
        var cluster = try ProtectedCluster(nodes: 3)
        cluster.setPath(isUp: false)
        #expect(cluster.report().summary == "1 problem needs attention. Failover is ready for 1 VM.")
        let id = try cluster.acknowledge(cluster.report().problems.first)
        let report = cluster.report()
        #expect(report.verdict == .ok && report.problems.isEmpty && report.acknowledgments?.map(\.user) == ["anna"])
        #expect(cluster.endedAcknowledgments().isEmpty)
        #expect(ClusterBackup(of: cluster.state)?.acknowledgments == report.acknowledgments)

        var (silent, down, repaired, worse) = (cluster, cluster, cluster, cluster)
        silent.facts[n2] = nil
        down.state.nodes[n2]?.presence = .fenced
        repaired.setPath(isUp: true)
        worse.facts[n2]?.condition?.links.append(.init(.storage, name: "sdc", target: "data", isUp: false))
        #expect(silent.endedAcknowledgments().isEmpty)
        #expect(down.endedAcknowledgments().isEmpty)
        #expect(repaired.endedAcknowledgments() == [id])
        #expect(worse.endedAcknowledgments() == [id])
        #expect(worse.report().verdict == .warning)
    }

    @Test("Every effect has a listed cause, and no acknowledgment hides more than a warning", arguments: UInt64(0)..<100)
    func randomFaults(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var cluster = try ProtectedCluster(nodes: .random(in: 2...4, using: &random), vms: 2)
        for _ in 0..<3 {
            let node = StateFixture.id(.random(in: 1...UInt16(cluster.state.nodes.count), using: &random))
            switch Int.random(in: 0..<7, using: &random) {
            case 0: cluster.facts[node]?.condition?.links[.random(in: 0...1, using: &random)].isUp = false
            case 1: cluster.facts[node]?.condition?.volumes[0].access = .failed
            case 2: cluster.facts[node]?.condition?.hasWitnessAccess = false
            case 3: cluster.facts[node]?.memoryAvailableMiB = 1
            case 4: cluster.facts[node] = nil
            case 5: cluster.state.nodes[node]?.presence = .fenced
            default: cluster.state.nodes[node]?.service = .paused
            }
            let all = cluster.assess().report.problems
            #expect(Set(all.compactMap(\.causedBy)).isSubset(of: all.compactMap(\.id)))
            for cause in all where cause.id != nil { try cluster.acknowledge(cause) }
            #expect(cluster.report().problems.filter { $0.severity != .warning } == all.filter { $0.severity != .warning })
        }
    }

    @Test("A reason is one short line", arguments: ["", " ", "a\nb", "\u{1b}[2J", String(repeating: "a", count: 501)])
    func invalidReason(reason: String) throws {
        var cluster = try ProtectedCluster()
        cluster.setPath(isUp: false)
        let warning = cluster.report().problems.first
        #expect(throws: CommandRejection.self) { try cluster.acknowledge(warning, reason: reason) }
    }
}
