import ClusterRules
import DiskImages
import Executors
import RecoveryPoints

/// Temporary storage for blocks of a VM's disks. Its size depends on the number of distinct blocks, not on the size of the disks.
actor BlockSpool {
    /// Returns more space: whole blocks, up to the requested size.
    typealias Allocate = @Sendable (_ byteCount: UInt64) async throws -> SpoolSpace.Segment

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

    private static let blockBytes = RecoveryPointStore.blockByteCount

    private let allocate: Allocate
    private let growth = SerialGate()
    private var segments: [SpoolSpace.Segment] = []
    /// The unused slots of the last segment.
    private var freeSlots: Range<Int32> = 0..<0
    /// By disk name and byte offset.
    private var slots: [String: [UInt64: Slot]] = [:]
    private var needed: DiskRanges?

    init(allocate: @escaping Allocate) { self.allocate = allocate }

    /// Ignores further writes outside these ranges.
    func restrict(to ranges: DiskRanges) { needed = ranges }

    /// Makes sure that a slot is free.
    func reserve() async throws {
        while freeSlots.isEmpty { try await growth.run { () async throws in try await self.grow() } }
    }

    /// Stores entire blocks. Only the last block of a disk may be short. Concurrent writes must not overlap.
    func write(_ bytes: [UInt8], to disk: String, at offset: UInt64) async throws {
        var runs: [Run] = []
        for range in try Self.blocks(at: offset, count: bytes.count) {
            let start = offset + UInt64(range.lowerBound)
            guard needed?.contains(start, of: disk) != false else { continue }
            var slot = slots[disk]?[start] ?? .zero
            if slot == .zero, !Array(bytes[range]).isAllZero {
                while freeSlots.isEmpty { try await reserve() }
                slot = Slot(segment: Int32(segments.count - 1), index: freeSlots.removeFirst())
            }
            slots[disk, default: [:]][start] = slot
            Self.append(slot, for: range, to: &runs)
        }
        for run in runs {
            let padding = [UInt8](repeating: 0, count: Self.padded(run.range.count) - run.range.count)
            try await segments[run.segment].bytes.write(Array(bytes[run.range]) + padding, at: run.offset)
        }
    }

    /// Reads blocks that were stored.
    func read(_ disk: String, at offset: UInt64, count: Int) async throws -> [UInt8] {
        var runs: [Run] = []
        for range in try Self.blocks(at: offset, count: count) {
            guard let slot = slots[disk]?[offset + UInt64(range.lowerBound)] else {
                throw ImageProblem("The replication spool", "lacks a block of disk \(disk). Replication is retried automatically.")
            }
            Self.append(slot, for: range, to: &runs)
        }
        var bytes = [UInt8](repeating: 0, count: count)
        for run in runs {
            let stored = try await segments[run.segment].bytes.read(at: run.offset, count: Self.padded(run.range.count))
            bytes.replaceSubrange(run.range, with: stored.prefix(run.range.count))
        }
        return bytes
    }

    /// Releases all space. No read or write may be in progress.
    func removeAll() { (segments, freeSlots, slots) = ([], 0..<0, [:]) }

    private func grow() async throws {
        guard freeSlots.isEmpty else { return }
        let segment = try await allocate(SpoolBudget.growth(ofCapacity: segments.reduce(0) { $0 + $1.bytes.byteCount }))
        segments.append(segment)
        freeSlots = 0..<Int32(segment.bytes.byteCount / UInt64(Self.blockBytes))
    }

    private static func padded(_ count: Int) -> Int { (count + blockBytes - 1) / blockBytes * blockBytes }

    private static func blocks(at offset: UInt64, count: Int) throws -> [Range<Int>] {
        guard offset.isMultiple(of: UInt64(blockBytes)) else {
            throw ImageProblem("The replication spool", "received an unaligned request. Replication is retried automatically.")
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
struct SpooledDisk: ImageBytes {
    let spool: BlockSpool
    let name: String
    let byteCount: UInt64
    let blockByteCount = 512

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let skipped = Int(offset % UInt64(RecoveryPointStore.blockByteCount))
        return Array(try await spool.read(name, at: offset - UInt64(skipped), count: skipped + count).dropFirst(skipped))
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await spool.write(bytes, to: name, at: offset) }

    func zero(at offset: UInt64, count: UInt64) async throws {
        for start in stride(from: 0, to: count, by: 1 << 20) {
            try await write([UInt8](repeating: 0, count: Int(min(count - start, 1 << 20))), at: offset + start)
        }
    }

    func synchronize() async throws {}
}
