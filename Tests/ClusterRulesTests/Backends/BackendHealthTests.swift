import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

enum CephFixture {
    static let backend = DiskBackend.rbd(RBDImage(monitors: ["192.0.2.1"], pool: "apus", image: "vms", user: "apus", key: Secret("key")))

    /// A healthy pool, after a change.
    static func reading(mayBlocklist: Bool = true, _ change: (inout CephHealth) -> Void = { _ in }) -> BackendReading {
        var health = CephHealth(pool: "apus", size: 3, minSize: 2, statistics: .init())
        change(&health)
        return .ceph(health, mayBlocklist: mayBlocklist)
    }

    static func cluster() throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 3)
        state.backends = [StateFixture.dataDisk: backend]
        return state
    }
}

@Suite("Backend health")
struct BackendHealthTests {
    private func kinds(_ reading: BackendReading) -> [BackendProblem.Kind] {
        reading.condition(of: CephFixture.backend).problems.map(\.kind)
    }

    @Test("The output of a real Ceph yields its problems")
    func capturedOutput() throws {
        #expect(try CephOutput.clean.parse().problems.map(\.kind) == [.unsafeReplicas])
        #expect(try CephOutput.withoutManager.parse().problems.map(\.kind) == [.unsafeReplicas, .noStatistics])
        let (full, down) = (try CephOutput.overQuota.parse(), try CephOutput.osdDown.parse())
        #expect(full.problems.map(\.kind) == [.full, .unsafeReplicas] && full.statistics?.availableBytes == 0)
        #expect(full.problems.first?.remedy.contains("set-quota") == true)
        #expect(down.problems.map(\.kind) == [.inactive, .unsafeReplicas] && down.clusterFlags.contains("noout"))
        #expect(down.downOSDs.map { Int($0.since?.timeIntervalSince1970 ?? 0) } == [1_798_797_743])
    }

    @Test("The bare inf and nan of Ceph 18 do not hide the health", arguments: ["inf", "-inf", "nan", "-nan"])
    func nonFiniteScore(word: String) throws {
        var output = CephOutput.clean
        output.osdDump.replace(#""type":1"#, with: #""read_balance":{"score_acting":\#(word)}"#)
        #expect(output.osdDump.contains(word))
        #expect(try output.parse() == CephOutput.clean.parse())
    }

    @Test("The repair of Ceph's JSON changes no string", arguments: UInt64(0)..<4)
    func repairKeepsStrings(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let parts = ["inf", "-nan", "\"", "\\", ":", ",", "é"]
        let strings: [String?] = (0..<100).map { _ in
            random.chance(300) ? nil : (0..<random.below(6)).map { _ in parts[random.below(parts.count)] }.joined()
        }
        let broken = String(decoding: try JSONEncoder().encode(strings), as: UTF8.self).replacing("null", with: "inf")
        #expect(try JSONDecoder().decode([String?].self, from: CephJSON.repaired(Data(broken.utf8))) == strings)
    }

    @Test("Outdated or malformed output is not healthy")
    func unknownOutput() throws {
        var output = CephOutput.clean
        #expect(throws: CephOutputError.self) { try output.parse(pool: "other") }
        output.status.replace(#""available":true"#, with: #""available":false"#)
        #expect(try output.parse().statistics == nil)
        output.status = "{}"
        #expect(throws: CephOutputError.self) { try output.parse() }
    }

    @Test("Only missing replicas and blocked I/O count as problems of placement groups")
    func groupStates() throws {
        let cases: [String: BackendProblem.Kind?] = [
            "active+clean+scrubbing+deep": nil, "active+remapped+backfilling": nil, "active+undersized": .degraded,
            "active+recovery_wait": .degraded, "undersized+degraded+peered": .inactive, "activating": .inactive, "unknown": .noStatistics,
        ]
        for (state, expected) in cases {
            var output = CephOutput.clean
            output.status.replace("active+clean", with: state)
            #expect(try output.parse().problems.map(\.kind).first { $0 != .unsafeReplicas } == expected, "\(state)")
        }
    }

    @Test("A quota warns before it is reached", arguments: [("bytes", 140_000, true), ("bytes", 200_000, false), ("objects", 40, true)])
    func quota(unit: String, limit: Int, warns: Bool) throws {
        var output = CephOutput.clean
        output.osdDump.replace("quota_max_\(unit)\":0", with: "quota_max_\(unit)\":\(limit)")
        #expect(try output.parse().problems.contains { $0.kind == .nearlyFull } == warns)
    }

    @Test("Each fault has its own problem")
    func faults() {
        #expect(kinds(CephFixture.reading { $0.clusterFlags = ["noout"] }) == [])
        #expect(kinds(CephFixture.reading { $0.clusterFlags = ["pausewr"] }) == [.inactive])
        #expect(kinds(CephFixture.reading { $0.size = 2 }) == [.unsafeReplicas])
        #expect(kinds(CephFixture.reading { $0.minSize = 1 }) == [.unsafeReplicas])
        #expect(kinds(CephFixture.reading { $0.downMonitors = 1 }) == [.degraded])
        #expect(kinds(CephFixture.reading { $0.poolFlags = ["backfillfull"] }) == [.nearlyFull])
        #expect(kinds(CephFixture.reading(mayBlocklist: false)) == [.cannotFence])
        #expect(kinds(.fileSystem(availableBytes: 20 << 30, totalBytes: 4 << 40)) == [])
        #expect(kinds(.fileSystem(availableBytes: 1 << 30, totalBytes: 100 << 30)) == [.nearlyFull])
        #expect(kinds(.fileSystem(availableBytes: 0, totalBytes: 100 << 30)) == [.full])
    }

    @Test("A timeout is known only if all daemons that use it get it")
    func timeouts() throws {
        #expect(try CephTimeout.all(in: Data(CephOutput.configDump.utf8)).map(\.seconds) == [nil, 4, 1, nil])
        let osdOnly = CephOutput.configDump.replacing("global", with: "osd")
        #expect(try CephTimeout.all(in: Data(osdOnly.utf8)).map(\.isShort) == [false, false, true, false])
    }

    @Test("The report lists a problem once, and names the nodes if they disagree")
    func report() throws {
        let state = try CephFixture.cluster()
        var conditions: [NodeID: NodeCondition?] = [:]
        for id in state.nodes.keys {
            var condition = NodeCondition()
            condition.volumes = [VolumeCondition(disk: StateFixture.dataDisk, label: "data", access: .registered)]
            let reading = CephFixture.reading { $0.downMonitors = 1 }
            condition.volumes[0].backend = id == StateFixture.id(3) ? nil : reading.condition(of: CephFixture.backend)
            conditions[id] = condition
        }
        let now = WallTime(milliseconds: 0)
        let assessment = ProtectionAssessment(
            of: state, forecast: state.failoverForecast(facts: [:], at: now), conditions: conditions, at: now)
        let problems = assessment.report.problems.filter { $0.volumes == ["data"] }
        #expect(problems.map(\.severity) == [.warning, .unknown])
        #expect(problems.last?.remedy.hasPrefix("Reported by node3.") == true)
    }

    @Test("A lasting problem causes one event, and is resolved only when it is known to be gone")
    func events() {
        var (alerts, now) = (BackendAlerts(), Duration.zero)
        func observe(_ kinds: [BackendProblem.Kind], seconds: Int) -> [String] {
            let problems = kinds.map { BackendProblem($0, $0.rawValue, remedy: "now") }
            return (0..<seconds).flatMap { _ in
                now += .seconds(1)
                return alerts.events(after: [DiskID("a"): problems, DiskID("b"): problems], at: now).map(\.sentence)
            }
        }
        #expect(observe([.inactive], seconds: 10) == [])
        #expect(observe([.full], seconds: 100) == ["full now"])
        #expect(observe([], seconds: 30) == [])
        #expect(observe([.full], seconds: 30) == [])
        #expect(observe([.unreachable], seconds: 100) == ["unreachable now"])
        #expect(observe([], seconds: 100) == ["Resolved: full", "Resolved: unreachable"])
    }
}
