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
            let blocks = try await consistently { try await self.blocks(batch, in: $0) }
            for (_, block) in blocks.sorted(by: { $0.key < $1.key }) { bytes += block }
        }
        return Array(bytes[(start % size)...].prefix(count))
    }

    func run(at offset: UInt64) async -> ImageRun {
        let (size, unknown) = (shared.blockSize, ImageRun(isZero: false, end: byteCount))
        guard offset < byteCount else { return unknown }
        // After an error the range counts as data. The read that follows reports the error.
        let run = try? await consistently { snapshot in
            try await shared.allocation(of: name, byteCount: byteCount, through: chain(in: snapshot), in: snapshot.journal)
                .firstRun(in: Int(offset) / size..<(Int(byteCount) + size - 1) / size)
        }
        return run.map { ImageRun(isZero: $0.isZero, end: min(UInt64($0.end * size), byteCount)) } ?? unknown
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw Self.readOnly }
    func zero(at offset: UInt64, count: UInt64) async throws { throw Self.readOnly }
    func synchronize() async throws {}

    private static let readOnly = RecoveryPointError.invalidRequest("a recovery point is read-only")

    private func consistently<Value: Sendable>(_ read: @Sendable (SharedState.Snapshot) async throws -> Value) async throws -> Value {
        for _ in 0..<3 {
            let snapshot = shared.snapshot
            let result = await Result(of: { try await read(snapshot) })
            if shared.snapshot.checkpoint.sequence == snapshot.checkpoint.sequence { return try result.get() }
        }
        // Frequent checkpoints must not starve the reader.
        return try await writerGate.run { try await read(shared.snapshot) }
    }

    private func blocks(_ numbers: [Int], in snapshot: SharedState.Snapshot) async throws -> [Int: [UInt8]] {
        try await snapshot.journal.read(numbers, through: chain(in: snapshot)) { try shared.disk(name, atLeast: byteCount) }
    }

    private func chain(in snapshot: SharedState.Snapshot) throws -> [BlockMap] {
        let catalog = snapshot.checkpoint.catalog
        return catalog.chain(from: try catalog.index(of: point), disk: name)
    }
}
