import Crypto
import DiskImages
import Foundation
import SourceHosts

/// The node's copy of a source disk. It checks each range, because the source host is not part of the cluster.
struct TargetDisk {
    /// The most data that one message may contain or ask to compare.
    static let maximumDataSize: UInt64 = 16 << 20
    private static let checksumSize = 1 << 20

    let bytes: any ImageBytes
    /// The disk contains only zeros from this offset on.
    private var blankStart: UInt64

    init(_ bytes: any ImageBytes, isBlank: Bool) {
        self.bytes = bytes
        blankStart = isBlank ? 0 : bytes.byteCount
    }

    /// Checks a range and extends it to whole blocks. The end of a source disk can be inside a block.
    func blocks(at offset: UInt64, count: UInt64, limit: UInt64 = TargetDisk.maximumDataSize) throws -> Range<UInt64> {
        let block = UInt64(bytes.blockByteCount)
        guard offset % block == 0, offset < bytes.byteCount, count > 0, count <= min(limit, bytes.byteCount - offset) else {
            throw SourceError(.failed, "The source host sent an invalid range: \(count) bytes at offset \(offset).")
        }
        let length: UInt64 = (count + block - 1) / block * block
        return offset..<offset + length
    }

    /// Records a write, and returns the work that performs it. The range must not overlap a write in progress.
    mutating func prepareWrite(_ data: [UInt8], to range: Range<UInt64>) -> @Sendable () async throws -> Void {
        blankStart = max(blankStart, range.upperBound)
        let padded = data.count == range.count ? data : data + [UInt8](repeating: 0, count: range.count - data.count)
        return { [bytes] in try await bytes.write(padded, at: range.lowerBound) }
    }

    /// Zeroes the parts of a range that may contain data, so that a thin disk stays sparse.
    func zero(at offset: UInt64, count: UInt64) async throws {
        let end = min(try blocks(at: offset, count: count, limit: .max).upperBound, blankStart)
        let block = UInt64(bytes.blockByteCount)
        var position = offset
        while position < end {
            let run = await bytes.run(at: position)
            let runEnd: UInt64 = min(run.end, end) / block * block
            let next = max(runEnd, position + block)
            if !run.isZero || runEnd < next { try await bytes.zero(at: position, count: next - position) }
            position = next
        }
    }

    /// Returns the SHA-256 digest of each MiB of a range.
    func checksums(at offset: UInt64, count: UInt64) async throws -> [Data] {
        let range = try blocks(at: offset, count: count)
        var digests: [Data] = []
        for start in stride(from: 0, to: Int(count), by: Self.checksumSize) {
            let data = try await bytes.read(at: offset + UInt64(start), count: min(Self.checksumSize, range.count - start))
            digests.append(Data(SHA256.hash(data: data.prefix(Int(count) - start))))
        }
        return digests
    }
}
