import Foundation

/// The range and the quartiles of some measurements.
struct Spread: Hashable, Sendable, Codable {
    var min: Double
    var lowerQuartile: Double
    var median: Double
    var upperQuartile: Double
    var max: Double

    /// - Returns: nil when there are no values.
    init?(_ values: [Double]) {
        let sorted = values.sorted()
        guard !sorted.isEmpty else { return nil }
        func quantile(_ fraction: Double) -> Double {
            let rank = fraction * Double(sorted.count - 1)
            let (below, above) = (sorted[Int(rank)], sorted[Int(rank.rounded(.up))])
            return below + (above - below) * (rank - rank.rounded(.down))
        }
        (min, lowerQuartile, median, upperQuartile, max) = (quantile(0), quantile(0.25), quantile(0.5), quantile(0.75), quantile(1))
    }

    /// The five values, in ascending order.
    static var fields: [WritableKeyPath<Spread, Double>] { [\.min, \.lowerQuartile, \.median, \.upperQuartile, \.max] }
}

/// What a row is held against.
enum Goal: Hashable, Sendable {
    /// Our median over the peer's.
    case ratioAtMost(Double)
    case ratioAtLeast(Double)
    /// Our median, in the row's unit.
    case medianAtMost(Double)
    case medianAtLeast(Double)
    /// Our median, against the peer's times a factor and something more, in the row's unit.
    case atMostPeer(times: Double, plus: Double)
    /// Ours, in every single run.
    case everyRunZero

    func isMet(ours: Spread, peer: Spread, ratio: Double?) -> Bool {
        switch self {
        case .ratioAtMost(let limit): ratio.map { $0 <= limit } ?? false
        case .ratioAtLeast(let limit): ratio.map { $0 >= limit } ?? false
        case .medianAtMost(let limit): ours.median <= limit
        case .medianAtLeast(let limit): ours.median >= limit
        case .atMostPeer(let factor, let more): ours.median <= peer.median * factor + more
        case .everyRunZero: ours.max == 0 && ours.min == 0
        }
    }

    var text: String {
        switch self {
        case .ratioAtMost(let limit): "ratio <= \(shortNumber(limit))"
        case .ratioAtLeast(let limit): "ratio >= \(shortNumber(limit))"
        case .medianAtMost(let limit): "median <= \(shortNumber(limit))"
        case .medianAtLeast(let limit): "median >= \(shortNumber(limit))"
        case .atMostPeer(let factor, let more): "<= \(shortNumber(factor)) x peer + \(shortNumber(more))"
        case .everyRunZero: "max = 0"
        }
    }
}

/// One line of the result: ours and the peer's, measured in turn in one run.
struct Row: Hashable, Sendable, Encodable {
    var name: String
    var unit: String
    /// Of ours, and of the peer's where the peer is something that runs.
    var runs: Int
    var ours: Spread
    var peer: Peer
    /// Our median over the peer's; nil when the peer's is zero.
    var ratio: Double?
    /// nil where the figure is shown for comparison only.
    var goal: String?
    var met: Bool?

    struct Peer: Hashable, Sendable, Encodable {
        var name: String
        var spread: Spread

        private enum CodingKeys: CodingKey { case name }

        func encode(to encoder: any Encoder) throws {
            try spread.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(name, forKey: .name)
        }
    }

    /// - Throws: ``BenchError`` when there is nothing to compare.
    init(_ name: String, unit: String, ours: [Double], peer: String, peers: [Double], goal: Goal? = nil) throws(BenchError) {
        guard let mine = Spread(ours), let theirs = Spread(peers) else { throw BenchError("\(name): nothing was measured.") }
        self.name = name
        self.unit = unit
        runs = ours.count
        self.ours = mine
        self.peer = Peer(name: peer, spread: theirs)
        ratio = theirs.median == 0 ? nil : mine.median / theirs.median
        self.goal = goal?.text
        met = goal?.isMet(ours: mine, peer: theirs, ratio: ratio)
    }
}

/// Why something could not be measured: what happened and where to look.
struct BenchError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}
