import Validation

/// What a run does, before it does anything: the steps in their order, and the tests that do not apply.
struct ValidationPlan: Sendable {
    var subject: ValidationSubject
    /// The chosen tests in the order of the catalogue, the ones that do not apply included.
    var tests: [NodeTest]
    var notApplicable: [ValidationTestID: ValidationNeed]
    /// Readers first, what breaks sessions last; otherwise in the order of the catalogue.
    var steps: [ValidationStep]

    init(_ tests: [NodeTest], for subject: ValidationSubject) {
        self.subject = subject
        self.tests = tests
        notApplicable = [:]
        var ordered: [(test: NodeTest, steps: [ValidationStep])] = []
        for test in tests {
            if let need = subject.unmetNeed(of: test.test) {
                notApplicable[test.id] = need
            } else {
                ordered.append((test, test.targets(in: subject).map { ValidationStep(test.id, $0) }))
            }
        }
        let byRank = Dictionary(grouping: ordered) { $0.test.test.disturbance.rank }
        steps = byRank.keys.sorted().flatMap { rank in (byRank[rank] ?? []).flatMap(\.steps) }
    }
}

extension Disturbance {
    /// Lower ones come first: an early failure shows before anything was disturbed.
    var rank: Int {
        switch self {
        case .none: 0
        case .networkLoad, .diskLoad, .scratch, .guest: 1
        case .sessionLoss: 2
        }
    }
}
