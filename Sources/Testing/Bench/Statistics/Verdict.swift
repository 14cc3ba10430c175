/// The direction in which a measurement improves.
enum Better: String, Sendable, Encodable {
    case lower, higher
}

/// What the confidence interval of a ratio shows about Apus and its peer (decision 0101).
enum Verdict: String, Sendable, Encodable {
    case ahead, level, behind, noisy

    /// A difference of up to this factor is neither ahead nor behind.
    static let negligibleFactor = 1.02
    /// A level result excludes any difference beyond this factor.
    static let levelFactor = 1.1

    /// - Parameter interval: The confidence interval of Apus divided by the peer, or nil if there are too few pairs.
    init(_ interval: ClosedRange<Double>?, better: Better) {
        guard let interval else {
            self = .noisy
            return
        }
        if interval.lowerBound > Self.negligibleFactor {
            self = better == .higher ? .ahead : .behind
        } else if interval.upperBound < 1 / Self.negligibleFactor {
            self = better == .lower ? .ahead : .behind
        } else {
            self = interval.lowerBound >= 1 / Self.levelFactor && interval.upperBound <= Self.levelFactor ? .level : .noisy
        }
    }
}
