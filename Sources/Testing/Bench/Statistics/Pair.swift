/// One measurement of Apus and one of its peer, taken directly after each other.
struct Pair<Ours, Peer> {
    var ours: Ours
    var peer: Peer
    /// The percentage of the CPU time that the hypervisor of this host withheld during the pair.
    var stealPercent: Double

    /// Steal time delays every wakeup, and affects the two sides differently. A disturbed pair is counted, but not evaluated.
    var isRejected: Bool { stealPercent > 5 }

    /// Reduces the pair to the two numbers that a row compares.
    func values(_ select: (Ours, Peer) throws -> (ours: Double, peer: Double)) rethrows -> Pair<Double, Double> {
        let values = try select(ours, peer)
        return Pair<Double, Double>(ours: values.ours, peer: values.peer, stealPercent: stealPercent)
    }
}

extension Pair: Sendable where Ours: Sendable, Peer: Sendable {}

extension Pair where Ours == Peer {
    /// Selects the same number from both measurements.
    func value(_ select: (Ours) throws -> Double) rethrows -> Pair<Double, Double> {
        try values { (try select($0), try select($1)) }
    }
}

/// The number of pairs of a benchmark, and their distribution over boots.
struct PairPlan: Hashable, Sendable {
    var pairs: Int
    var pairsPerBoot: Int

    /// The number of pairs in each boot. The numbers differ by at most one.
    var boots: [Int] {
        let count = (pairs + pairsPerBoot - 1) / pairsPerBoot
        return (0..<count).map { (pairs + $0) / count }
    }
}

/// Draws which side of each pair runs first. Each side is first once in every two pairs, so a drift of the host cancels out.
struct PairOrder {
    private var pending: Bool?

    mutating func isOursFirst(using generator: inout some RandomNumberGenerator) -> Bool {
        if let next = pending.take() { return next }
        let next = Bool.random(using: &generator)
        pending = !next
        return next
    }
}
