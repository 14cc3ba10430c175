import Foundation
import SeededRandom
import Testing

@testable import Bench

/// The intervals, verdicts and goals of the benchmarks, on seeded measurements whose true ratio is known.
struct StatisticsTests {
    private static func uniform(_ generator: inout SeededGenerator) -> Double { (Double(generator.next() >> 11) + 0.5) / 0x1p53 }

    /// Returns pairs with a true ratio, on a host whose speed changes by up to a factor of three from pair to pair.
    private static func pairs(_ count: Int, ratio: Double, noise: Double, seed: UInt64) -> [Pair<Double, Double>] {
        var generator = SeededGenerator(seed: seed)
        return (0..<count).map { _ in
            let host = 1 + 2 * uniform(&generator)
            func sample() -> Double { host * exp(noise * (2 * uniform(&generator) - 1)) }
            return Pair(ours: ratio * sample(), peer: sample(), stealPercent: 0)
        }
    }

    private static func row(_ pairs: [Pair<Double, Double>], better: Better = .lower, goal: Goal? = nil) throws -> Row {
        try Row("test", unit: "s", better: better, peer: "peer", pairs: pairs, goal: goal)
    }

    @Test("The ranks match the tables of the sign test")
    func ranks() {
        #expect([0, 1, 5, 6, 8, 9, 12, 20, 30, 100].map(Estimate.rank) == [nil, nil, nil, 1, 1, 2, 3, 6, 10, 40])
        let estimate = Estimate([9, 1, 8, 2, 7, 3, 6, 4, 5, 100])
        #expect(estimate?.median == 5.5 && estimate?.interval == 2...9 && estimate?.range == 1...100)
        #expect(Estimate([]) == nil)
    }

    @Test("The interval has its exact coverage for skewed and bimodal values", arguments: zip([6, 12, 30], [0.9688, 0.9614, 0.9572]))
    func coverage(count: Int, expected: Double) throws {
        let quantileFunctions: [(Double) -> Double] = [{ -log(1 - $0) }, { $0 < 0.45 ? 50 + $0 : 212 + $0 }]
        var generator = SeededGenerator(seed: UInt64(count))
        for quantile in quantileFunctions {
            let covered = try (0..<2_000).count { _ in
                let interval = Estimate((0..<count).map { _ in quantile(Self.uniform(&generator)) })?.interval
                return try #require(interval).contains(quantile(0.5))
            }
            #expect(abs(Double(covered) / 2_000 - expected) < 0.015)
        }
    }

    @Test(
        "A verdict follows the interval",
        arguments: [
            (0.5...0.97, Verdict.ahead), (1.03...1.06, .behind), (1.03...5, .behind), (0.92...1.09, .level), (1.005...1.015, .level),
            (0.85...1.05, .noisy), (1.01...1.12, .noisy), (0.5...2, .noisy),
        ])
    func verdict(interval: ClosedRange<Double>, expected: Verdict) {
        #expect(Verdict(interval, better: .lower) == expected)
        #expect(Verdict(1 / interval.upperBound...1 / interval.lowerBound, better: .higher) == expected)
    }

    @Test("Equal sides are level, and a delay of 15% is behind")
    func controls() throws {
        func verdicts(ratio: Double, noise: Double) throws -> [Verdict?] {
            try (0..<200).map { try Self.row(Self.pairs(12, ratio: ratio, noise: noise, seed: $0)).verdict }
        }
        #expect(try verdicts(ratio: 1, noise: 0.05).count { $0 == .level } >= 195)
        #expect(try verdicts(ratio: 1.15, noise: 0.05).allSatisfy { $0 == .behind })
        // More noise hides the result, but rarely produces a wrong one.
        #expect(try verdicts(ratio: 1, noise: 0.5).count { $0 == .noisy } >= 185)
        #expect(try verdicts(ratio: 1.15, noise: 0.5).count { $0 == .level || $0 == .ahead } <= 5)
    }

    @Test("Pairs with more than 5% steal time are counted, and do not affect the result")
    func rejection() throws {
        let quiet = Array(repeating: Pair(ours: 1.0, peer: 2.0, stealPercent: 5), count: 6)
        let disturbed = Array(repeating: Pair(ours: 9.0, peer: 1.0, stealPercent: 5.1), count: 7)
        let row = try Self.row(quiet + disturbed, goal: .ratioAtMost(0.6))
        #expect(row.runs == 6 && row.rejected == 7 && row.ours == 1 && row.peer?.median == 2)
        #expect(row.ratio == 0.5 && row.verdict == .ahead && row.outcome == .met)
        for remaining in [0, 5] {
            let row = try Self.row(quiet.prefix(remaining) + disturbed, goal: .ratioAtMost(100))
            #expect(row.runs == remaining && row.interval == nil && row.verdict == .noisy && row.outcome == .undecided)
        }
    }

    @Test(
        "A goal is decided only by the whole interval",
        arguments: [
            (Goal.ratioAtMost(1.3), Goal.Outcome.met), (.ratioAtMost(1.2), .undecided), (.ratioAtMost(0.7), .missed),
            (.ratioAtLeast(0.8), .met), (.ratioAtLeast(0.9), .undecided), (.ratioAtLeast(1.4), .missed), (.level, .undecided),
            (.medianAtMost(13), .met), (.medianAtMost(12), .undecided), (.excessAtMost(3), .met), (.excessAtMost(-3), .missed),
            (.everyRunZero, .missed),
        ])
    func goals(goal: Goal, expected: Goal.Outcome) throws {
        let values: [Double] = [8, 10, 10, 10, 10, 13]
        #expect(try Self.row(values.map { Pair(ours: $0, peer: 10, stealPercent: 0) }, goal: goal).outcome == expected)
        #expect(try Row("test", unit: "s", ours: values, peer: "peer", peers: [10], goal: goal).outcome == expected)
    }

    @Test("The goal level accepts a side that is ahead")
    func levelGoal() throws {
        let faster = Self.pairs(12, ratio: 0.5, noise: 0.05, seed: 1)
        #expect(try Self.row(faster, goal: .level).outcome == .met)
        #expect(try Self.row(faster, better: .higher, goal: .level).outcome == .missed)
    }

    @Test("A row rejects values that have no ratio")
    func invalidValues() {
        #expect(throws: BenchError.self) { try Self.row([]) }
        for value in [0, -1, Double.nan, .infinity] {
            #expect(throws: BenchError.self) { try Self.row([Pair(ours: 1, peer: value, stealPercent: 0)]) }
        }
    }

    @Test("The order of the sides is random and balanced")
    func order() {
        var (generator, order) = (SeededGenerator(seed: 1), PairOrder())
        let blocks = (0..<100).map { _ in [order.isOursFirst(using: &generator), order.isOursFirst(using: &generator)] }
        #expect(blocks.allSatisfy { $0[0] != $0[1] })
        #expect((35...65).contains(blocks.count { $0[0] }))
    }

    @Test("A plan distributes all pairs evenly over the boots")
    func plan() {
        #expect([1, 4, 9, 12].map { PairPlan(pairs: $0, pairsPerBoot: 4).boots } == [[1], [4], [3, 3, 3], [4, 4, 4]])
        for benchmark in Benchmark.defaults { #expect(Estimate.rank(count: benchmark.plan(pairs: nil).pairs) != nil, "\(benchmark)") }
    }
}
