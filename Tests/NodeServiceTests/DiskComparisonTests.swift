import RecoveryPoints
import SeededRandom
import Synchronization
import Testing

@testable import VMReplication

@Suite("Sparse, pipelined comparisons")
struct DiskComparisonTests {
    private static let block: UInt64 = 65_536

    /// A thin disk whose allocated blocks each repeat one byte.
    private final class Disk: BlockSource, ComparedReplica {
        let batchBytes = 1 << 20
        /// By offset.
        let blocks: [UInt64: UInt8]
        private let reads = Mutex(0)
        var readBlockCount: Int { reads.withLock { $0 } }

        init(_ blocks: [UInt64: UInt8]) { self.blocks = blocks }

        func read(_ ranges: [Range<UInt64>]) -> [[UInt8]] {
            ranges.map { range in
                stride(from: range.lowerBound, to: range.upperBound, by: Int(block)).reduce(into: []) { bytes, offset in
                    reads.withLock { $0 += 1 }
                    bytes += [UInt8](repeating: blocks[offset] ?? 0, count: Int(block))
                }
            }
        }

        func zeroRanges(in range: Range<UInt64>) -> [Range<UInt64>] { Array(RangeSet(range).subtracting(RangeSet(data(in: range))).ranges) }

        func dataRanges(of disk: String, in range: Range<UInt64>) -> (ranges: [Range<UInt64>], end: UInt64) {
            let first = Array(data(in: range).prefix(7))
            return (first, first.last?.upperBound ?? range.upperBound)
        }

        func requestHashes(of disk: String, in range: Range<UInt64>) -> ReplicaUpload.Pending<[BlockHash]> {
            let hashes = BlockHashes.of(read([range])[0])
            return { hashes }
        }

        private func data(in range: Range<UInt64>) -> [Range<UInt64>] {
            blocks.keys.filter { range.contains($0) }.sorted().map { $0..<$0 + block }
        }
    }

    @Test("A 16 TiB disk is read only where it is allocated, and only differences are sent", arguments: UInt64(0)..<3)
    func sparse(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        func makeDisk() -> Disk {
            var blocks: [UInt64: UInt8] = [:]
            for _ in 0..<80 {
                let (end, distance) = (UInt64(1 + random.below(16)) << 40, UInt64(1 + random.below(6)) * Self.block)
                blocks[end - distance] = UInt8(random.below(3))
            }
            return Disk(blocks)
        }
        let (local, remote) = (makeDisk(), makeDisk())
        let comparison = DiskComparison(0..<16 << 40, of: "root", local, with: remote)
        var (result, done) = (remote.blocks, UInt64(0))
        try await TransferBatch.run {
            try await comparison.next()
        } send: { writes, end in
            // All hashes were requested before the first write.
            #expect(remote.readBlockCount == remote.blocks.count)
            for write in writes {
                #expect(write.range.clamped(to: done..<end) == write.range)
                let bytes = try write.payload.map { try BlockPayload.decode($0, count: write.range.count) }
                for index in stride(from: 0, to: write.range.count, by: Int(Self.block)) {
                    let value: UInt8 = bytes?[index] ?? 0
                    let replaced: UInt8 = result.updateValue(value, forKey: write.range.lowerBound + UInt64(index)) ?? 0
                    #expect(replaced != value)
                }
            }
            done = end
        }
        #expect(result.filter { $0.value != 0 } == local.blocks.filter { $0.value != 0 })
        #expect(local.readBlockCount == local.blocks.count)
    }

    @Test("Batches are sent in order, and none after a failed read")
    func failure() async {
        struct ReadFailure: Error {}
        var (count, sent) = (UInt64(0), [UInt64]())
        await #expect(throws: ReadFailure.self) {
            try await TransferBatch.run {
                count += 1
                return TransferBatch(end: count) { [count] in
                    if count == 10 { throw ReadFailure() }
                    if count % 3 == 1 { try await Task.sleep(for: .milliseconds(10)) }
                    return []
                }
            } send: { _, end in
                sent.append(end)
            }
        }
        #expect((7...9).contains(sent.count) && [UInt64](1...9).starts(with: sent))
    }
}
