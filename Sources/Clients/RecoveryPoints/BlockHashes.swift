import Crypto
import DiskImages

/// The 32 bytes of a block's SHA-256 hash.
public typealias BlockHash = [UInt8]

/// Hashes blocks of 64 KiB, so that two sites can find the differences between their disks.
public enum BlockHashes {
    private static let size = RecoveryPointStore.blockByteCount
    /// The hash of a full block of zeros.
    public static let zero = BlockHash(SHA256.hash(data: [UInt8].zeros(size)))

    /// Returns one hash for each block. The last block may be short.
    public static func of(_ bytes: [UInt8]) -> [BlockHash] { bytes.chunks(of: size).map(hash) }

    /// Returns the numbers of the blocks that do not have the given hashes. A comparison with an empty disk computes no hashes.
    public static func differences(of bytes: [UInt8], from hashes: [BlockHash]) -> RangeSet<Int> {
        let blocks = bytes.chunks(of: size)
        let different = blocks.indices.filter {
            $0 >= hashes.count || hashes[$0] == zero && !blocks[$0].isAllZero || hash(blocks[$0]) != hashes[$0]
        }
        return RangeSet(different, within: blocks)
    }

    /// Reads a range of bytes that starts at a block boundary, and returns one hash for each block.
    static func of(_ range: Range<UInt64>, blockSize: Int, read: ([Int]) async throws -> [Int: [UInt8]]) async throws -> [BlockHash] {
        var hashes: [BlockHash] = []
        let end = Int(range.upperBound)
        for batch in (Int(range.lowerBound) / blockSize..<(end + blockSize - 1) / blockSize).batches {
            try Task.checkCancellation()
            for (number, block) in try await read(batch).sorted(by: { $0.key < $1.key }) {
                hashes.append(hash(block.resized(to: min(blockSize, end - number * blockSize))))
            }
        }
        return hashes
    }

    private static func hash(_ block: [UInt8]) -> BlockHash {
        block.count == size && block.isAllZero ? zero : SHA256.hash(data: block).withUnsafeBytes { BlockHash($0) }
    }
}
