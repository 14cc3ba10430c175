import ClusterRules
import SeededRandom
import Testing

@Suite struct ComparisonPlanTests {
    @Test("The batches cover exactly the blocks that can have data at a site", arguments: UInt64(0)..<200)
    func coverage(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func ranges(upTo length: Int) -> [Range<UInt64>] {
            (0..<random.below(12)).map { _ in
                let start = UInt64(random.below(220))
                return start..<start + UInt64(random.below(length))
            }
        }
        let (zeros, data) = (ranges(upTo: 80), ranges(upTo: 30))
        var plan = ComparisonPlan(16..<203, localZeros: zeros, remoteData: data, blockBytes: 8)
        var segments: [ComparisonPlan.Segment] = []
        while case let batch = plan.nextBatch(limit: 24), !batch.isEmpty {
            #expect(batch.map(\.range.count).reduce(0, +) <= 24)
            segments += batch
        }
        #expect(zip(segments, segments.dropFirst()).allSatisfy { $0.range.upperBound <= $1.range.lowerBound })
        for start in stride(from: UInt64(16), to: 203, by: 8) {
            let block = start..<min(start + 8, 203)
            let segment = segments.first { block.clamped(to: $0.range) == block }
            let isLocal = block.contains { offset in !zeros.contains { $0.contains(offset) } }
            let isRemote = data.contains { $0.overlaps(block) }
            let found: [Bool]? = segment.map { [$0.hasLocalData, $0.hasRemoteData] }
            let expected: [Bool]? = isLocal || isRemote ? [isLocal, isRemote] : nil
            #expect(found == expected, "at \(start)")
        }
    }
}
