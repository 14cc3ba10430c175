import Simulation
import Testing

/// Goal: nothing starts before its old owner is proven unable to write, and no write of an old owner lands after the first of the new one.
/// Method: the real rules of failover over volumes with reservations; all faults draw from the seed, so a failure replays exactly.
@Suite("Storms over failover")
struct FailoverStormTests {
    @Test("An old owner never writes after the new one", arguments: UInt64(0)..<100)
    func oneWriter(seed: UInt64) { storm(seed, steps: 3_000) }

    @Test(
        "The storm finds each defect by its symptom",
        arguments: [
            (.noWaitAfterFence, 100, ["two guests"]), (.noGuardWithoutService, 100, ["two guests"]),
            (.leaseWithoutRegistration, 100, ["two guests"]), (.startAfterRelease, 100, ["two guests", "can write to its disk"]),
            (.storageAdapterIgnored, 20, ["storage adapter"]),
        ] as [(FailoverStorm.Variant, UInt64, [String])])
    func findsDefect(variant: FailoverStorm.Variant, seeds: UInt64, symptoms: [String]) {
        let isFound = (0..<seeds).contains { seed in
            let violations = FailoverStorm.run(seed: seed, steps: 3_000, variant: variant).violations
            return violations.contains { violation in symptoms.contains { violation.contains($0) } }
        }
        #expect(isFound)
    }

    @Test("With starts that fail on some nodes, each VM has one writer and finds the node that works", arguments: UInt64(0)..<30)
    func failingStarts(seed: UInt64) {
        #expect(FailoverStorm.run(seed: seed, steps: 3_000, variant: .failingStarts).violations == [])
    }

    @Test("Reservations alone never release a VM with a storage adapter", arguments: UInt64(0)..<20)
    func storageAdapter(seed: UInt64) {
        #expect(FailoverStorm.run(seed: seed, steps: 3_000, variant: .storageAdapter).violations == [])
    }

    @Test("Seeds that nobody ran before", arguments: FreshSeeds.failover)
    func fresh(seed: UInt64) { storm(seed, steps: 3_000) }

    @Test("A seed replays exactly")
    func replays() {
        let log = FailoverStorm.run(seed: 7, steps: 5_000, isTraced: true).log
        #expect(log.contains { $0.contains("has fenced") } && log == FailoverStorm.run(seed: 7, steps: 5_000, isTraced: true).log)
    }

    private func storm(_ seed: UInt64, steps: Int) {
        let outcome = FailoverStorm.run(seed: seed, steps: steps)
        #expect(outcome.violations.isEmpty, "make simulate STORM=failover SEED=\(seed) STEPS=\(steps): \(outcome.violations)")
    }
}
