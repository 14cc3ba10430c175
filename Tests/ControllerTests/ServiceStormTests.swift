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
