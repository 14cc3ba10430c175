import RecoveryPoints
import Testing

struct BlockDifferenceTests {
    @Test("A block differs exactly if its content differs", arguments: [UInt8](0...2), [UInt8](0...2))
    func differences(local: UInt8, remote: UInt8) {
        // The second block is short.
        func disk(_ byte: UInt8) -> [UInt8] { Array(repeating: byte, count: RecoveryPointStore.blockByteCount + 512) }
        let hashes = BlockHashes.of(disk(remote))
        #expect(BlockHashes.differences(of: disk(local), from: hashes) == (local == remote ? RangeSet() : RangeSet(0..<2)))
        #expect(BlockHashes.differences(of: disk(local), from: hashes.dropLast()).contains(1))
    }
}
