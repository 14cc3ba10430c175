/// Collects the pairs of one benchmark. All comparisons and both controls use it.
struct PairSampler<Ours, Peer> {
    private(set) var pairs: [Pair<Ours, Peer>] = []
    private let name: String
    private let progress: @Sendable (String) -> Void
    private let describe: (Ours, Peer) -> String
    private var order = PairOrder()

    /// - Parameter describe: Returns the values of a pair for the progress output.
    init(_ name: String, progress: @escaping @Sendable (String) -> Void, describe: @escaping (Ours, Peer) -> String) {
        self.name = name
        self.progress = progress
        self.describe = describe
    }

    /// Adds `count` pairs, whose sides run in random order.
    mutating func measure(_ count: Int, ours: () async throws -> Ours, peer: () async throws -> Peer) async throws {
        var (order, generator) = (order, SystemRandomNumberGenerator())
        try await observe(count) {
            if order.isOursFirst(using: &generator) { return (try await ours(), try await peer()) }
            let first = try await peer()
            return (try await ours(), first)
        }
        self.order = order
    }

    /// Adds `count` pairs whose two values come from the same event.
    ///
    /// Up to a third more pairs replace rejected ones. The values never affect the number of pairs, so the interval stays valid.
    ///
    /// - Parameter prepare: Runs before each pair. Its steal time does not count.
    mutating func observe(_ count: Int, prepare: () async throws -> Void = {}, event: () async throws -> (Ours, Peer)) async throws {
        var accepted = 0
        for _ in 0..<count + (count + 2) / 3 where accepted < count {
            try await prepare()
            let before = try CPUTimes()
            let (ours, peer) = try await event()
            let pair = Pair(ours: ours, peer: peer, stealPercent: try CPUTimes().steal(since: before))
            pairs.append(pair)
            if !pair.isRejected { accepted += 1 }
            let rejection = pair.isRejected ? "; rejected, \(shortNumber(pair.stealPercent))% steal time" : ""
            progress("\(name) pair \(pairs.count): \(describe(ours, peer))\(rejection)")
        }
    }
}
