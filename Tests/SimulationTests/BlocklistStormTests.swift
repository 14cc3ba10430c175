import ReservationRules
import Simulation
import Testing

@Suite struct BlocklistStormTests {
    @Test func fencedClientNeverWrites() {
        let storms = (0..<40).map { BlocklistStorm(seed: $0, steps: 3_000) }
        for storm in storms { #expect(storm.outcome.violations == [], "seed \(storm.outcome.seed)") }
        #expect(Set(storms.flatMap(\.interruptedSteps)) == Set(FenceStep.allCases))
    }

    @Test(arguments: BlocklistStorm.Defect.allCases)
    func defectCausesLateWrite(defect: BlocklistStorm.Defect) {
        let isDetected = (0..<40).contains { seed in
            BlocklistStorm(seed: seed, steps: 3_000, defect: defect).outcome.violations.contains { $0.hasSuffix("fence had completed") }
        }
        #expect(isDetected)
    }
}
