import ClusterRules
import DiskImages
import Executors

/// Temporary storage for blocks of a VM's disks. Its size depends on the number of distinct blocks, not on the size of the disks.
package actor BlockSpool {
    /// Returns more space: whole blocks, up to the requested size.
    package typealias Allocate = @Sendable (_ byteCount: UInt64) async throws -> SpoolSpace.Segment

    private struct Slot: Equatable {
        /// A block of zeros needs no space.
        static let zero = Slot(segment: -1, index: 0)
        var segment: Int32
        var index: Int32
    }

    /// Consecutive bytes of a request that are also consecutive in a segment.
    private struct Run {
        var segment: Int
        var offset: UInt64
        var range: Range<Int>
    }

    /// The cluster size of QEMU's copy-before-write filter, and the block size of replicas.
    package static let blockBytes = 64 << 10

    private let allocate: Allocate
    private let growth = SerialGate()
    private var segments: [SpoolSpace.Segment] = []
    /// The unused slots of the last segment.
    private var freeSlots: Range<Int32> = 0..<0
    private var discardedSlots: [Slot] = []
    /// By disk name and byte offset.
    private var slots: [String: [UInt64: Slot]] = [:]
    private var needed: DiskRanges?

    package init(allocate: @escaping Allocate) { self.allocate = allocate }

    /// Ignores further writes outside these ranges.
    package func restrict(to ranges: DiskRanges) { needed = ranges }

    /// Makes sure that a slot is free.
    package func reserve() async throws {
        while isFull { try await growth.run { () async throws in try await self.grow() } }
    }

    /// Stores entire blocks. Only the last block of a disk may be short. Concurrent writes must not overlap.
    package func write(_ bytes: [UInt8], to disk: String, at offset: UInt64) async throws {
        var runs: [Run] = []
        var assigned: [UInt64: Slot] = [:]
        for range in try Self.blocks(at: offset, count: bytes.count) {
            let start = offset + UInt64(range.lowerBound)
            guard needed?.contains(start, of: disk) != false else { continue }
            var slot = slots[disk]?[start] ?? .zero
            if slot == .zero, !Array(bytes[range]).isAllZero {
                while isFull { try await reserve() }
                slot = discardedSlots.popLast() ?? Slot(segment: Int32(segments.count - 1), index: freeSlots.removeFirst())
            }
            assigned[start] = slot
            Self.append(slot, for: range, to: &runs)
        }
        for run in runs {
            let padding = [UInt8](repeating: 0, count: Self.padded(run.range.count) - run.range.count)
            try await segments[run.segment].bytes.write(Array(bytes[run.range]) + padding, at: run.offset)
        }
        // A slot must not be read, discarded or reused before its write has completed.
        slots[disk, default: [:]].merge(assigned) { $1 }
    }

    /// Reads blocks that were stored.
    package func read(_ disk: String, at offset: UInt64, count: Int) async throws -> [UInt8] {
        var runs: [Run] = []
        let blocks = try Self.blocks(at: offset, count: count)
        for range in blocks { Self.append(try slot(of: disk, at: offset + UInt64(range.lowerBound)), for: range, to: &runs) }
        var bytes = [UInt8](repeating: 0, count: count)
        for run in runs {
            let stored = try await segments[run.segment].bytes.read(at: run.offset, count: Self.padded(run.range.count))
            bytes.replaceSubrange(run.range, with: stored.prefix(run.range.count))
        }
        // If a block was discarded during the read, its slot may contain other data by now.
        for range in blocks { _ = try slot(of: disk, at: offset + UInt64(range.lowerBound)) }
        return bytes
    }

    /// Reuses the space of the whole blocks in a range. Reads of them fail. Only blocks that are written once may be discarded.
    package func discard(_ range: Range<UInt64>, of disk: String) {
        let range = Self.wholeBlocks(in: range)
        let offsets: [UInt64] =
            range.count / Self.blockBytes < slots[disk, default: [:]].count
            ? Array(stride(from: range.lowerBound, to: range.upperBound, by: Self.blockBytes))
            : slots[disk, default: [:]].keys.filter { range.contains($0) }.sorted()
        // Slots are reused from the end of the list, so this sequence keeps runs contiguous.
        for offset in offsets.reversed() {
            if let slot = slots[disk]?.removeValue(forKey: offset), slot != .zero { discardedSlots.append(slot) }
        }
    }

    /// Returns the offsets of the stored blocks, except those that are known to contain only zeros.
    package func dataOffsets(of disk: String) -> [UInt64] { slots[disk, default: [:]].compactMap { $0.value == .zero ? nil : $0.key } }

    /// Releases all space. No read or write may be in progress.
    package func removeAll() { (segments, freeSlots, discardedSlots, slots) = ([], 0..<0, [], [:]) }

    /// Returns the part of a range that consists of whole blocks.
    package static func wholeBlocks(in range: Range<UInt64>) -> Range<UInt64> {
        let size = UInt64(blockBytes)
        let end = range.upperBound / size * size
        return min((range.lowerBound + size - 1) / size * size, end)..<end
    }

    private var isFull: Bool { freeSlots.isEmpty && discardedSlots.isEmpty }

    private func slot(of disk: String, at offset: UInt64) throws -> Slot {
        guard let slot = slots[disk]?[offset] else { throw ImageProblem("The spool", "lacks a block of disk \(disk). Try again.") }
        return slot
    }

    private func grow() async throws {
        guard isFull else { return }
        let segment = try await allocate(SpoolBudget.growth(ofCapacity: segments.reduce(0) { $0 + $1.bytes.byteCount }))
        segments.append(segment)
        freeSlots = 0..<Int32(segment.bytes.byteCount / UInt64(Self.blockBytes))
    }

    private static func padded(_ count: Int) -> Int { (count + blockBytes - 1) / blockBytes * blockBytes }

    package static func blocks(at offset: UInt64, count: Int) throws -> [Range<Int>] {
        guard offset.isMultiple(of: UInt64(blockBytes)) else {
            throw ImageProblem("The spool", "received an unaligned request. Try again.")
        }
        return stride(from: 0, to: count, by: blockBytes).map { $0..<min($0 + blockBytes, count) }
    }

    private static func append(_ slot: Slot, for range: Range<Int>, to runs: inout [Run]) {
        guard slot != .zero else { return }
        let run = Run(segment: Int(slot.segment), offset: UInt64(slot.index) * UInt64(blockBytes), range: range)
        if let last = runs.last, last.segment == run.segment, last.offset + UInt64(last.range.count) == run.offset,
            last.range.upperBound == range.lowerBound
        {
            runs[runs.count - 1].range = last.range.lowerBound..<range.upperBound
        } else {
            runs.append(run)
        }
    }
}

/// One disk in a spool, as a copy-before-write target. QEMU copies to it in clusters of one block.
package struct SpooledDisk: ImageBytes {
    package let spool: BlockSpool
    package let name: String
    package let byteCount: UInt64
    package let blockByteCount = 512

    package init(spool: BlockSpool, name: String, byteCount: UInt64) { (self.spool, self.name, self.byteCount) = (spool, name, byteCount) }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let skipped = Int(offset % UInt64(BlockSpool.blockBytes))
        return Array(try await spool.read(name, at: offset - UInt64(skipped), count: skipped + count).dropFirst(skipped))
    }

    package func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await spool.write(bytes, to: name, at: offset) }

    package func zero(at offset: UInt64, count: UInt64) async throws {
        for start in stride(from: 0, to: count, by: 1 << 20) {
            try await write([UInt8](repeating: 0, count: Int(min(count - start, 1 << 20))), at: offset + start)
        }
    }

    package func synchronize() async throws {}
}
