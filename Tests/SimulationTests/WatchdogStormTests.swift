import Simulation
import Testing

@Suite struct WatchdogStormTests {
    @Test func fencedHostIsOff() {
        for seed in UInt64(0)..<20 {
            let storm = WatchdogStorm(seed: seed, steps: 5_000)
            #expect(storm.outcome.violations == [], "seed \(seed)")
            #expect(storm.fenceCount > 5)
        }
    }

    @Test(arguments: WatchdogStorm.Defect.allCases)
    func defectLeavesHostOn(defect: WatchdogStorm.Defect) {
        #expect((0..<20).contains { !WatchdogStorm(seed: $0, steps: 5_000, defect: defect).outcome.violations.isEmpty })
    }
}
