import ClusterModel
import Foundation
import Testing

/// Runs the real actors of several nodes under faults. ``ServiceStorm/Invariant`` lists what is checked.
@Suite("Storms over the node services", .timeLimit(.minutes(10)))
struct ServiceStormTests {
    /// `APUS_SEED` sets the first seed, and `APUS_SEEDS` the number of seeds.
    static var seeds: Range<UInt64> {
        let environment = ProcessInfo.processInfo.environment
        let first = environment["APUS_SEED"].flatMap { UInt64($0) } ?? 0
        return first..<first + (environment["APUS_SEEDS"].flatMap { UInt64($0) } ?? 8)
    }

    @Test("random faults violate no invariant", arguments: seeds)
    func randomFaults(seed: UInt64) async throws {
        let site = try await ServiceStorm.run(nodes: seed.isMultiple(of: 2) ? 3 : 5, seed: seed) { storm in
            for _ in 0..<3 { try await storm.runRandomOutage() }
        }
        #expect(site.violation == nil, "APUS_SEED=\(seed)\n\(site.trace.joined(separator: "\n"))")
    }

    /// Each seed runs many migrations, so this test uses only every eighth seed.
    @Test(
        "faults during a migration violate no invariant", .serialized,
        arguments: Array(stride(from: seeds.lowerBound, to: seeds.upperBound, by: 8)))
    func migrationFaults(seed: UInt64) async throws {
        let results = try await MigrationStorm.runAll(seed: seed)
        for result in results {
            #expect(result.site.violation == nil, "APUS_SEED=\(seed), \(result.test)\n\(result.site.trace.joined(separator: "\n"))")
        }
        let reached = Set(results.filter { $0.faultPhase == $0.test.moment.phase }.map(\.test))
        #expect(reached == Set(MigrationStorm.Case.tested))
        #expect(Set(reached.map(\.moment)) == Set(MigrationStorm.Moment.allCases))
        #expect(Set(reached.map(\.fault)) == Set(MigrationStorm.Fault.allCases))
        #expect(Set(results.compactMap(\.end)) == Set(MigrationStorm.End.allCases))
    }

    private let vm3 = VMName(unchecked: "vm3")

    @Test(
        "a failover ends on the only node that can start the VM", arguments: [(n1, StormNode.Fault.startFailure), (n2, .sanLoss)])
    func oneWorkingNode(working: TestNode, fault: StormNode.Fault) async throws {
        let site = try await ServiceStorm.run(nodes: 5) { storm in
            // Only a node without VMs loses the SAN. The empty nodes have the most free memory, so they are tried first.
            try await storm.inject(fault, on: TestNode(5))
            try await storm.inject(.startFailure, on: TestNode(4))
            for node in [n1, n2] where node != working { try await storm.inject(.startFailure, on: node) }
            try await storm.inject(.powerLoss, on: n3)
            try await storm.awaitRecovery(within: .seconds(40))
        }
        let trace = site.trace.joined(separator: "\n")
        #expect(site.violation == nil, "\(trace)")
        let events = site.state.history.filter { $0.machine == vm3 }
        #expect(events.filter { $0.kind == .machineMoved }.map(\.sentence) == ["vm3 failed over from n3 to \(working.name)."], "\(trace)")
        #expect(events.contains { $0.code == EventCode.vmStartFailed.rawValue && $0.node == TestNode(5).id }, "\(trace)")
        #expect(!events.contains { $0.severity == .error }, "\(trace)")
    }

    @Test("a VM that no node can start causes one error, and starts when either node is repaired", arguments: [n1, n2])
    func noWorkingNode(repaired: TestNode) async throws {
        let site = try await ServiceStorm.run { storm in
            for node in [n1, n2] { try await storm.inject(.startFailure, on: node) }
            try await storm.inject(.powerLoss, on: n3)
            try await storm.wait(steps: 100)
            let before = storm.site.current.state
            try await storm.wait(steps: 160)
            let after = storm.site.current.state
            #expect(after.history.filter { $0.id > before.lastEventID }.map(\.sentence) == [])
            #expect(try #require(after.machines[vm3]).epoch > #require(before.machines[vm3]).epoch)
            #expect(after.machines[vm3]?.pendingStart?.problem?.contains("without a bridge") == true)
            try await storm.repair(repaired)
            try await storm.awaitRecovery(within: .seconds(40))
        }
        #expect(site.violation == nil, "\(site.trace.joined(separator: "\n"))")
        let codes: [EventCode] = [.vmFailoverStarted, .vmStartFailed, .vmStartBlocked, .vmFailedOver]
        let events = site.state.history.drop { $0.kind != .nodeLost }.filter { $0.machine == vm3 }
        #expect(events.map(\.code) == codes.map(\.rawValue), "\(events.map(\.sentence))")
        #expect(site.state.machines[vm3]?.owner == repaired.id)
    }

    @Test("a VM that crashes on a node without storage starts elsewhere, after that node's registration was removed")
    func crashWithoutStorage() async throws {
        let site = try await ServiceStorm.run { storm in
            for fault in [StormNode.Fault.sanLoss, .qemuCrash] { try await storm.inject(fault, on: n3) }
            try await storm.awaitRecovery(within: .seconds(40))
        }
        #expect(site.violation == nil, "\(site.trace.joined(separator: "\n"))")
        #expect(site.state.machines[vm3]?.owner != n3.id && !site[n3.id].isRegistered)
    }

    /// Faults of n3, and a defect that turns them into a violation.
    struct Outage: Sendable, CustomTestStringConvertible {
        let faults: [StormNode.Fault]
        let defect: ServiceStorm.Defect
        let violation: ServiceStorm.Invariant

        var testDescription: String { "\(defect)" }
    }

    static let outages = [
        Outage(faults: [.freeze(afterCalls: 1)], defect: .fenceKeepsRegistration, violation: .singleWriter),
        Outage(faults: [.partition, .fenceRequest], defect: .noWaitAfterFence, violation: .singleGuest),
        Outage(faults: [.serviceHang, .sanLoss, .partition], defect: .noGuardWithoutService, violation: .singleGuest),
        Outage(faults: [.partition], defect: .heartbeatsIgnored, violation: .noHarm),
        Outage(faults: [.powerLoss], defect: .fenceAlwaysFails, violation: .recovery),
    ]

    @Test("an outage violates an invariant only if the cluster has a defect", arguments: outages, [false, true])
    func findsDefect(outage: Outage, hasDefect: Bool) async throws {
        let site = try await ServiceStorm.run(defect: hasDefect ? outage.defect : nil) { storm in
            for fault in outage.faults {
                try await storm.inject(fault, on: n3)
                try await storm.wait(steps: 8)
            }
            try await storm.wait(steps: 12)
            try await storm.repair()
        }
        #expect(site.violation == (hasDefect ? outage.violation : nil), "\(site.trace.joined(separator: "\n"))")
        guard !hasDefect else { return }
        let hasStayed = site.state.machines[VMName(unchecked: "vm3")]?.owner == n3.id
        #expect(hasStayed == outage.faults.allSatisfy(\.isHarmless))
    }
}
