/// The requirement for a row.
enum Goal: Hashable, Sendable {
    /// Apus divided by the peer.
    case ratioAtMost(Double)
    case ratioAtLeast(Double)
    /// The value of Apus, in the row's unit.
    case medianAtMost(Double)
    /// Apus minus the peer, in the row's unit.
    case excessAtMost(Double)
    /// The verdict is level or ahead.
    case level
    /// The value of Apus is zero in every run.
    case everyRunZero

    enum Outcome: String, Sendable, Encodable {
        case met, missed, undecided
    }

    /// The bounds within which the measurements place each quantity. A bound is nil if the measurements do not give one.
    struct Evidence: Sendable {
        var ours: Estimate
        var ratio: ClosedRange<Double>?
        var excess: ClosedRange<Double>?
        var verdict: Verdict?
    }

    /// A goal is met or missed only if the whole interval lies on one side of its limit.
    func outcome(_ evidence: Evidence) -> Outcome {
        func judge(_ bounds: ClosedRange<Double>?, _ isMet: (Double) -> Bool) -> Outcome {
            guard let bounds, isMet(bounds.lowerBound) == isMet(bounds.upperBound) else { return .undecided }
            return isMet(bounds.lowerBound) ? .met : .missed
        }
        switch self {
        case .ratioAtMost(let limit): return judge(evidence.ratio) { $0 <= limit }
        case .ratioAtLeast(let limit): return judge(evidence.ratio) { $0 >= limit }
        case .medianAtMost(let limit): return judge(evidence.ours.interval ?? evidence.ours.range) { $0 <= limit }
        case .excessAtMost(let limit): return judge(evidence.excess) { $0 <= limit }
        case .everyRunZero: return evidence.ours.range == 0...0 ? .met : .missed
        case .level:
            switch evidence.verdict {
            case .ahead, .level: return .met
            case .behind: return .missed
            case .noisy, nil: return .undecided
            }
        }
    }

    func text(unit: String) -> String {
        switch self {
        case .ratioAtMost(let limit): "≤ \(shortNumber(limit))"
        case .ratioAtLeast(let limit): "≥ \(shortNumber(limit))"
        case .medianAtMost(let limit): "≤ \(shortNumber(limit)) \(unit)"
        case .excessAtMost(let limit): "≤ peer + \(shortNumber(limit)) \(unit)"
        case .level: "level"
        case .everyRunZero: "0 in every run"
        }
    }
}
