import DiskImages
import Synchronization

/// A thin disk of any size that counts the bytes that are read.
final class SparseDisk: ImageBytes {
    static let cluster: UInt64 = 64 << 10

    let byteCount: UInt64
    let blockByteCount = 512
    /// The byte that fills each allocated cluster, by offset.
    let clusters: [UInt64: UInt8]
    /// Clusters that the block status wrongly reports as zeros, as QEMU 7.2 does after the guest has zeroed them.
    let overwritten: [UInt64]
    private let reported: [UInt64]
    private let readBytes = Mutex<UInt64>(0)
    var readByteCount: UInt64 { readBytes.withLock { $0 } }

    init(_ byteCount: UInt64, _ clusters: [UInt64: UInt8], overwritten: [UInt64] = []) {
        (self.byteCount, self.clusters, self.overwritten) = (byteCount, clusters, overwritten)
        reported = Set(clusters.keys).subtracting(overwritten).sorted()
    }

    func content(of range: Range<UInt64>) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        for (offset, value) in clusters {
            let part = (offset..<offset + Self.cluster).clamped(to: range)
            let start = Int(part.lowerBound - range.lowerBound)
            bytes.replaceSubrange(start..<start + part.count, with: [UInt8](repeating: value, count: part.count))
        }
        return bytes
    }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        readBytes.withLock { $0 += UInt64(count) }
        return content(of: offset..<offset + UInt64(count))
    }

    func run(at offset: UInt64) async -> ImageRun {
        let next = reported.first { $0 + Self.cluster > offset } ?? byteCount
        return ImageRun(isZero: offset < next, end: offset < next ? next : next + Self.cluster)
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw ImageProblem("The test disk", "is read-only.") }
    func zero(at offset: UInt64, count: UInt64) async throws { throw ImageProblem("The test disk", "is read-only.") }
    func synchronize() async throws {}
}
