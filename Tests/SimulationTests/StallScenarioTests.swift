import Simulation
import Testing

@Suite("Storage stalls during a node loss")
struct StallScenarioTests {
    @Test("The majority keeps its guests running, and no guest runs twice", arguments: StallScenario.allCases, UInt64(0)..<15)
    func holds(scenario: StallScenario, seed: UInt64) throws { #expect(try scenario.run(seed: seed) == nil) }

    @Test(
        "Each scenario finds its defect",
        arguments: [
            (StallScenario.powerCut, FailoverStorm.Variant.withoutPeerLease, "in the majority"),
            (.hungCorosync, .peerLeaseIgnored, "under its peer lease"), (.loweredTimeout, .timeoutNotAnnounced, "two guests"),
        ])
    func findsDefect(scenario: StallScenario, variant: FailoverStorm.Variant, violation: String) throws {
        let isFound = try (UInt64(0)..<15).contains { try scenario.run(seed: $0, variant: variant)?.contains(violation) == true }
        #expect(isFound)
    }
}
