import Simulation
import Testing

@Suite("Storms over fault tolerance")
struct CheckpointStormTests {
    private static let steps = 4_000

    @Test("The volume and the clients see one history, and the VM gets a standby again")
    func oneHistory() {
        let storms = (UInt64(0)..<40).map { CheckpointStorm(seed: $0, steps: Self.steps) }
        for outcome in storms.map(\.outcome) {
            #expect(outcome.violations == [], "make simulate STORM=checkpoint SEED=\(outcome.seed) STEPS=\(Self.steps)")
        }
        #expect(storms.reduce(0) { $0 + $1.takeoverCount } >= 20)
        #expect(storms.reduce(0) { $0 + $1.dropCount } >= 20)
    }

    @Test("The storm finds each defect by its own symptom", arguments: CheckpointStorm.Defect.allCases)
    func findsDefect(defect: CheckpointStorm.Defect) {
        let symptom =
            switch defect {
            case .takeoverWithoutFence: "two instances"
            case .continuationWithoutDrop, .bootWithStandby: "stale checkpoint"
            case .framesBeforeWrites: "not on the volume"
            case .takeoverWithoutReplay: "without its last writes"
            }
        let isFound = (UInt64(0)..<200).contains { seed in
            CheckpointStorm(seed: seed, steps: Self.steps, defect: defect).outcome.violations.contains { $0.contains(symptom) }
        }
        #expect(isFound)
    }

    @Test("A seed replays exactly")
    func replays() {
        let log = CheckpointStorm(seed: 7, steps: Self.steps, isTraced: true).outcome.log
        #expect(log.contains { $0.contains("builds standby") })
        #expect(log == CheckpointStorm(seed: 7, steps: Self.steps, isTraced: true).outcome.log)
    }
}
