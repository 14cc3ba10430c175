import MachineRules
import Testing

@Suite("Triage of a reconciliation")
struct ReconcileTriageTests {
    private static let observations: [ReconcileTriage.Observation] = [
        .absent, .unreachable, .unanswered, .awaitingSource, .reported(.running), .reported(.paused), .reported(.shutdown),
        .exited(afterShutdown: true), .exited(afterShutdown: false),
    ]

    /// Every combination of the facts, after QEMU was asked.
    private static var all: [ReconcileTriage] {
        let flags: [WritableKeyPath<ReconcileTriage, Bool>] = [
            \.mayStart, \.isEpochOpen, \.isSettled, \.hasRecord, \.hasEpoch, \.isArriving, \.isLeaving, \.isStoppedForDrain, \.shouldRun,
        ]
        return observations.flatMap { observation in
            (0..<1 << flags.count).map { bits in
                var triage = ReconcileTriage()
                triage.qemu = observation
                for (index, flag) in flags.enumerated() { triage[keyPath: flag] = bits & 1 << index != 0 }
                return triage
            }
        }
    }

    @Test("a node without quorum only refreshes the displayed state")
    func withoutQuorum() {
        #expect(Set(Self.all.filter { !$0.mayStart && !$0.isEpochOpen }.map(\.next)) == [.refreshState])
    }

    @Test("the ownership read is skipped only for a VM that was found consistent in this epoch")
    func shortcuts() {
        let skipped = Self.all.filter { $0.next == .care || $0.next == .sleep }
        #expect(Set(skipped.map(\.next)) == [.care, .sleep])
        #expect(skipped.allSatisfy { $0.isSettled && $0.hasRecord && !$0.isArriving })
    }

    @Test("a VM that should run and has no QEMU is always decided on")
    func missingQEMU() {
        #expect(Set(Self.all.filter { $0.mayStart && $0.shouldRun && $0.qemu == .absent }.map(\.next)) == [.decide(nil)])
    }

    @Test("a QEMU that does not answer is never treated as absent")
    func silentQEMU() {
        let actions = Self.all.filter { $0.qemu == .unreachable || $0.qemu == .unanswered }.map(\.next)
        #expect(Set(actions) == [.refreshState, .wait, .decide(.running)])
    }
}
