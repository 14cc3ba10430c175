import DiskImages
import Logging
import NodeStorage

/// The copy-before-write target of one disk during a backup.
///
/// A guest write waits for this target, so blocks are buffered in memory and stored in the background.
package actor BackupSpool: ImageBytes {
    private enum Work {
        case store(offset: UInt64)
        case release(Range<UInt64>)
    }

    private static let blockBytes = BlockSpool.blockBytes
    /// 8 MiB. If the buffer is full, writes wait for the spool.
    private static let bufferedBlockLimit = 128

    private nonisolated let disk: SpooledDisk
    private nonisolated let queue = AsyncStream<Work>.makeStream()
    /// By byte offset. A block stays here until the spool has it.
    private var buffered: [UInt64: [UInt8]] = [:]

    package init(_ disk: SpooledDisk) { self.disk = disk }

    package nonisolated var byteCount: UInt64 { disk.byteCount }
    package nonisolated var blockByteCount: Int { disk.blockByteCount }

    /// Reports that the backup no longer needs a range.
    package nonisolated func release(_ range: Range<UInt64>) { queue.continuation.yield(.release(range)) }

    /// Returns the unreleased blocks whose data the guest has overwritten, in any order.
    package func overwrittenRanges() async -> [Range<UInt64>] {
        // Blocks move from the buffer to the spool, so the buffer must be listed first.
        var offsets = Array(buffered.keys)
        offsets += await disk.spool.dataOffsets(of: disk.name)
        return offsets.map { $0..<min($0 + UInt64(Self.blockBytes), byteCount) }
    }

    /// Stores buffered blocks and frees released ranges until the task is canceled.
    ///
    /// A failure loses no data, so it is only logged. If it persists, a later write fails, and with it the backup.
    ///
    /// - Parameter discard: Removes a range from QEMU's snapshot, so that QEMU no longer copies it.
    package func run(logger: Logger, discard: @Sendable (Range<UInt64>) async throws -> Void) async {
        var hasLogged = false
        for await work in queue.stream {
            guard !Task.isCancelled else { return }
            do {
                switch work {
                case .store(let offset):
                    if let block = buffered[offset] { try await disk.write(block, at: offset) }
                    buffered[offset] = nil
                case .release(let range):
                    // QEMU 7.2 aborts on a discard that is not aligned to its clusters.
                    let blocks = BlockSpool.wholeBlocks(in: range)
                    try await discard(blocks)
                    buffered = buffered.filter { !blocks.contains($0.key) }
                    await disk.spool.discard(blocks, of: disk.name)
                }
            } catch {
                guard !hasLogged, !Task.isCancelled else { continue }
                hasLogged = true
                logger.warning("failed to update the spool of a backup", metadata: ["disk": "\(disk.name)", "error": "\(error)"])
            }
        }
    }

    /// Stores entire blocks. QEMU copies each block once.
    package func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        let blocks = try BlockSpool.blocks(at: offset, count: bytes.count)
        guard buffered.count + blocks.count <= Self.bufferedBlockLimit else { return try await disk.write(bytes, at: offset) }
        for block in blocks {
            let start = offset + UInt64(block.lowerBound)
            buffered[start] = Array(bytes[block])
            queue.continuation.yield(.store(offset: start))
        }
    }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let range = offset - offset % UInt64(Self.blockBytes)..<offset + UInt64(count)
        guard buffered.keys.contains(where: { range.contains($0) }) else { return try await disk.read(at: offset, count: count) }
        var bytes: [UInt8] = []
        for start in stride(from: range.lowerBound, to: range.upperBound, by: Self.blockBytes) {
            let length = min(Self.blockBytes, Int(range.upperBound - start))
            if let block = buffered[start] { bytes += block.prefix(length) } else { bytes += try await disk.read(at: start, count: length) }
        }
        return Array(bytes.suffix(count))
    }

    package func zero(at offset: UInt64, count: UInt64) async throws { try await disk.zero(at: offset, count: count) }
    package func synchronize() async throws {}
}
