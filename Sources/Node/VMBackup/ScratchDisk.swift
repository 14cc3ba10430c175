import DiskImages
import Executors
import VMRuntime

/// A disk that begins as another one, which is only read. What is written lies in spare room, and is gone with it.
actor ScratchDisk: ImageBytes {
    private static let chunkByteCount: UInt64 = 64 << 10
    private nonisolated let original: any ImageBytes
    private nonisolated let room: SpareRoom
    /// The numbers of the chunks that are in the spare room.
    private var written: Set<UInt64> = []
    /// Two writes into one chunk must not both bring it over.
    private let gate = SerialGate()

    /// - Parameter folder: On the node's own disk.
    init(over original: any ImageBytes, in folder: String) async throws {
        self.original = original
        room = try await SpareRoom(in: folder, byteCount: original.byteCount)
    }

    nonisolated var byteCount: UInt64 { original.byteCount }
    nonisolated var blockByteCount: Int { original.blockByteCount }

    private func chunks(at offset: UInt64, count: UInt64) -> Range<UInt64> {
        offset / Self.chunkByteCount..<(offset + count + Self.chunkByteCount - 1) / Self.chunkByteCount
    }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let (chunks, end) = (chunks(at: offset, count: UInt64(count)), offset + UInt64(count))
        guard chunks.contains(where: written.contains) else { return try await original.read(at: offset, count: count) }
        var bytes: [UInt8] = []
        for chunk in chunks {
            let part = max(offset, chunk * Self.chunkByteCount)..<min(end, (chunk + 1) * Self.chunkByteCount)
            bytes += try await (written.contains(chunk) ? room : original).read(at: part.lowerBound, count: part.count)
        }
        return bytes
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try await change(at: offset, count: UInt64(bytes.count)) { [room] in try await room.write(bytes, at: offset) }
    }
    func zero(at offset: UInt64, count: UInt64) async throws {
        try await change(at: offset, count: count) { [room] in try await room.zero(at: offset, count: count) }
    }
    func synchronize() async throws {}

    private func change(at offset: UInt64, count: UInt64, _ work: @escaping @Sendable () async throws -> Void) async throws {
        let chunks = chunks(at: offset, count: count)
        guard let first = chunks.first, let last = chunks.last else { return }
        try await gate.run { () async throws in
            // Those between are covered as a whole.
            for chunk in Set([first, last]) { try await self.bringOver(chunk) }
            try await work()
            await self.note(chunks)
        }
    }

    private func bringOver(_ chunk: UInt64) async throws {
        guard !written.contains(chunk) else { return }
        let start = chunk * Self.chunkByteCount
        try await room.write(original.read(at: start, count: Int(min(Self.chunkByteCount, byteCount - start))), at: start)
    }

    private func note(_ chunks: Range<UInt64>) { written.formUnion(chunks) }
}
