import Foundation

/// The median of some measurements, with a distribution-free 95% confidence interval.
struct Estimate: Hashable, Sendable {
    var median: Double
    var range: ClosedRange<Double>
    /// Two order statistics that enclose the true median in at least 95% of all runs. It is nil for fewer than six values.
    var interval: ClosedRange<Double>?

    /// - Returns: nil if there are no values.
    init?(_ values: [Double]) {
        let sorted = values.sorted()
        guard let first = sorted.first, let last = sorted.last else { return nil }
        median = (sorted[(sorted.count - 1) / 2] + sorted[sorted.count / 2]) / 2
        range = first...last
        interval = Self.rank(count: sorted.count).map { sorted[$0 - 1]...sorted[sorted.count - $0] }
    }

    /// Returns the rank of the interval's lower end, counted from 1, or nil if even the extremes give less than 95%.
    ///
    /// Each value falls below the true median with a probability of one half. The value of rank k is therefore too high with the
    /// binomial probability of fewer than k successes, which must not exceed 2.5%.
    static func rank(count: Int) -> Int? {
        // Logarithms, because 2 to the power of -count underflows.
        var logProbability = -Double(count) * log(2)
        var (rank, tail) = (0, exp(logProbability))
        while tail <= 0.025 {
            rank += 1
            logProbability += log(Double(count - rank + 1) / Double(rank))
            tail += exp(logProbability)
        }
        return rank == 0 ? nil : rank
    }
}
