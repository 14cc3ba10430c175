/// One line of the results. `Bench/records.py` reads its JSON form, and only formats it.
struct Row: Hashable, Sendable, Encodable {
    var name: String
    var unit: String
    /// The number of accepted pairs, or of runs.
    var runs: Int
    /// The number of pairs that were rejected because of steal time.
    var rejected = 0
    /// The median of Apus.
    var ours: Double
    var peer: Peer?
    /// Apus divided by the peer: the median of the paired ratios, or the ratio of the medians if the row has no pairs.
    var ratio: Double?
    /// The 95% confidence interval of a paired ratio.
    var interval: ClosedRange<Double>?
    /// Only paired rows have a direction and a verdict.
    var better: Better?
    var verdict: Verdict?
    var goal: String?
    var outcome: Goal.Outcome?
    /// A condition of this run that the reader needs to know.
    var remark: String?

    struct Peer: Hashable, Sendable, Encodable {
        var name: String
        var median: Double
    }

    /// Compares paired measurements.
    ///
    /// If all pairs are rejected, the row shows their medians with the verdict noisy.
    init(
        _ name: String, unit: String, better: Better, peer: String, pairs: [Pair<Double, Double>], goal: Goal? = nil, remark: String? = nil
    ) throws(BenchError) {
        if let pair = pairs.first(where: { !($0.ours > 0 && $0.peer > 0 && ($0.ours / $0.peer).isNormal) }) {
            throw BenchError("\(name): cannot compare \(pair.ours) with \(pair.peer) \(unit). Both values must be positive and finite.")
        }
        let accepted = pairs.filter { !$0.isRejected }
        let shown = accepted.isEmpty ? pairs : accepted
        guard let ours = Estimate(shown.map(\.ours)), let theirs = Estimate(shown.map(\.peer)) else { throw .noValues(name) }
        try self.init(name, unit: unit, ours: shown.map(\.ours))
        (runs, rejected) = (accepted.count, pairs.count - accepted.count)
        self.peer = Peer(name: peer, median: theirs.median)
        ratio = Estimate(shown.map { $0.ours / $0.peer })?.median
        interval = Estimate(accepted.map { $0.ours / $0.peer })?.interval
        self.better = better
        verdict = Verdict(interval, better: better)
        self.remark = remark
        let excess = Estimate(accepted.map { $0.ours - $0.peer })?.interval
        judge(goal, Goal.Evidence(ours: ours, ratio: interval, excess: excess, verdict: verdict))
    }

    /// Compares two series that were not measured in pairs.
    ///
    /// The row has no verdict. Its goal is decided only if the best and the worst combination of two runs agree.
    init(_ name: String, unit: String, ours: [Double], peer: String, peers: [Double], goal: Goal? = nil) throws(BenchError) {
        guard let mine = Estimate(ours), let theirs = Estimate(peers) else { throw .noValues(name) }
        try self.init(name, unit: unit, ours: ours)
        self.peer = Peer(name: peer, median: theirs.median)
        ratio = theirs.median == 0 ? nil : mine.median / theirs.median
        let ratios = peers.contains(0) ? [] : ours.flatMap { value in peers.map { value / $0 } }
        let excesses = ours.flatMap { value in peers.map { value - $0 } }
        judge(goal, Goal.Evidence(ours: mine, ratio: Estimate(ratios)?.range, excess: Estimate(excesses)?.range))
    }

    /// Reports a value that has no peer.
    init(_ name: String, unit: String, ours: [Double], goal: Goal? = nil) throws(BenchError) {
        guard let estimate = Estimate(ours) else { throw .noValues(name) }
        (self.name, self.unit, runs, self.ours) = (name, unit, ours.count, estimate.median)
        judge(goal, Goal.Evidence(ours: estimate))
    }

    private mutating func judge(_ goal: Goal?, _ evidence: Goal.Evidence) {
        self.goal = goal?.text(unit: unit)
        outcome = goal?.outcome(evidence)
    }
}

/// Why something could not be measured: what happened and where to look.
struct BenchError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }

    static func noValues(_ row: String) -> BenchError { BenchError("\(row): nothing was measured.") }
}
