import DiskImages
import Executors
import Foundation

/// A read-only disk of a recovery point.
///
/// The writer changes nothing that the published checkpoint needs. A read is therefore valid if no checkpoint was published during it.
struct PointDisk: ImageBytes {
    let shared: SharedState
    let writerGate: SerialGate
    let point: UUID
    let name: String
    let byteCount: UInt64
    let blockByteCount = 512

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        guard offset <= byteCount, count >= 0, count <= byteCount - offset else {
            throw RecoveryPointError.invalidRequest("\(count) bytes at offset \(offset) are outside disk \(name)")
        }
        let (start, size) = (Int(offset), shared.blockSize)
        var bytes: [UInt8] = []
        for batch in (start / size..<(start + count + size - 1) / size).batches {
            for (_, block) in try await blocks(batch).sorted(by: { $0.key < $1.key }) { bytes += block }
        }
        return Array(bytes[(start % size)...].prefix(count))
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw Self.readOnly }
    func zero(at offset: UInt64, count: UInt64) async throws { throw Self.readOnly }
    func synchronize() async throws {}

    private static let readOnly = RecoveryPointError.invalidRequest("a recovery point is read-only")

    private func blocks(_ numbers: [Int]) async throws -> [Int: [UInt8]] {
        for _ in 0..<3 {
            let snapshot = shared.snapshot
            let result = await Result(of: { try await blocks(numbers, in: snapshot) })
            if shared.snapshot.checkpoint.sequence == snapshot.checkpoint.sequence { return try result.get() }
        }
        // Frequent checkpoints must not starve the reader.
        return try await writerGate.run { try await blocks(numbers, in: shared.snapshot) }
    }

    private func blocks(_ numbers: [Int], in snapshot: SharedState.Snapshot) async throws -> [Int: [UInt8]] {
        let catalog = snapshot.checkpoint.catalog
        let chain = catalog.chain(from: try catalog.index(of: point), disk: name)
        return try await snapshot.journal.read(numbers, through: chain) { try shared.disk(name, atLeast: byteCount) }
    }
}
