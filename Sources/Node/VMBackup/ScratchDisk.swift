import DiskImages
import Executors
import NodeStorage

/// A temporary writable overlay on a read-only disk. It stores the written blocks in a spool.
package actor ScratchDisk: ImageBytes {
    private static let blockBytes = UInt64(BlockSpool.blockBytes)

    private nonisolated let original: any ImageBytes
    private nonisolated let overlay: SpooledDisk
    /// The byte offsets of the blocks in the spool.
    private var written: Set<UInt64> = []
    /// Whole blocks that read as zeros, even if they are in the spool. A guest can discard terabytes, so these are ranges.
    private var zeroed = RangeSet<UInt64>()
    /// Serializes the read-modify-write of partial blocks.
    private let gate = SerialGate()

    /// - Parameter name: Identifies the disk in the spool.
    package init(over original: any ImageBytes, name: String, spool: BlockSpool) {
        self.original = original
        overlay = SpooledDisk(spool: spool, name: name, byteCount: original.byteCount)
    }

    package nonisolated var byteCount: UInt64 { original.byteCount }
    package nonisolated var blockByteCount: Int { original.blockByteCount }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let range = offset..<offset + UInt64(count)
        let blocks = blocks(touching: range)
        guard blocks.contains(where: { written.contains($0.lowerBound) || zeroed.contains($0.lowerBound) }) else {
            return try await original.read(at: offset, count: count)
        }
        var bytes: [UInt8] = []
        for block in blocks {
            let part = block.clamped(to: range)
            if zeroed.contains(block.lowerBound) {
                bytes += [UInt8](repeating: 0, count: part.count)
            } else {
                bytes += try await (written.contains(block.lowerBound) ? overlay : original).read(at: part.lowerBound, count: part.count)
            }
        }
        return bytes
    }

    package func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try await gate.run { () async throws in try await self.store(bytes, at: offset) }
    }

    package func zero(at offset: UInt64, count: UInt64) async throws {
        try await gate.run { () async throws in try await self.storeZeros(offset..<offset + count) }
    }

    package func synchronize() async throws {}

    private func store(_ bytes: [UInt8], at offset: UInt64) async throws {
        let range = offset..<offset + UInt64(bytes.count)
        for block in blocks(touching: range) {
            let part = block.clamped(to: range)
            var content = Array(bytes.dropFirst(Int(part.lowerBound - offset)).prefix(part.count))
            if part != block {
                var merged = try await read(at: block.lowerBound, count: block.count)
                let start = Int(part.lowerBound - block.lowerBound)
                merged.replaceSubrange(start..<start + part.count, with: content)
                content = merged
            }
            try await overlay.write(content, at: block.lowerBound)
            written.insert(block.lowerBound)
            zeroed.remove(contentsOf: block)
        }
    }

    private func storeZeros(_ range: Range<UInt64>) async throws {
        let whole = BlockSpool.wholeBlocks(in: range)
        let edges = whole.isEmpty ? [range] : [range.lowerBound..<whole.lowerBound, whole.upperBound..<range.upperBound]
        for edge in edges { try await store([UInt8](repeating: 0, count: edge.count), at: edge.lowerBound) }
        zeroed.insert(contentsOf: whole)
    }

    private func blocks(touching range: Range<UInt64>) -> [Range<UInt64>] {
        guard !range.isEmpty else { return [] }
        let first = range.lowerBound - range.lowerBound % Self.blockBytes
        return stride(from: first, to: range.upperBound, by: BlockSpool.blockBytes).map { $0..<min($0 + Self.blockBytes, byteCount) }
    }
}
