import DiskImages
import Foundation
import RecoveryPoints
import Synchronization
import Testing

@Suite struct JournalSpaceTests {
    @Test func detachedDiskStaysUntilItsLastPointExpires() async throws {
        var replica = try await Replica()
        let first = try await replica.cycle(1, blocks: 0..<70)
        let content = replica.diskContent
        try await replica.store.beginCycle(disks: ["data"], now: replica.now)
        try await replica.commit()
        #expect(replica.store.usedJournalByteCount == 0)
        #expect(replica.store.summary.neededDisks == ["root", "data"] && replica.store.summary.retiredDisks == ["root"])
        #expect(try await replica.content(of: first) == content)
        replica.now += 86_400
        try await replica.store.beginCycle(disks: ["data"], now: replica.now)
        #expect(replica.store.summary.neededDisks == ["data"])
    }

    @Test func pointSurvivesRevertToLaterPointWithoutItsDisk() async throws {
        var replica = try await Replica()
        let first = try await replica.cycle(1, blocks: 0..<70)
        let content = replica.diskContent
        replica.now += 3_600
        try await replica.store.beginCycle(disks: ["data"], now: replica.now)
        let detached = try await replica.commit()
        replica.now += 3_600
        try await replica.cycle(2, blocks: 0..<5)
        try await replica.cycle(3, blocks: 3..<40)
        try await replica.store.revert(to: detached)
        try await replica.store.revert(to: first)
        #expect(replica.diskContent == content && replica.store.usedJournalByteCount == 0)
    }

    @Test func compactionReturnsSpaceWhileAPointIsRead() async throws {
        var replica = try await Replica(blockSize: 2_048)
        let point = try await replica.cycle(1, blocks: 0..<70)
        let content = replica.diskContent
        try await replica.cycle(2, blocks: 0..<70)
        try #require(replica.store.summary.occupiedByteCount > 140 * 2_048)
        try await withThrowingTaskGroup(of: Void.self) { [replica] group in
            group.addTask { repeat { try #require(try await replica.content(of: point) == content) } while !Task.isCancelled }
            try await replica.compact()
            group.cancelAll()
            try await group.waitForAll()
        }
        try await replica.truncateJournal()
        #expect(replica.journal.byteCount < 85 * 2_048)
        #expect(try await replica.content(of: point) == content)
    }

    @Test func everyListedPointFitsOnAFullThinDisk() async throws {
        let size = RecoveryPointStore.blockByteCount
        let disk = SparseDisk(capacity: 4)
        let replica = try await Replica(blockSize: size, blockCount: 1)
        try await replica.store.setDisks(["root": disk])
        let first = try await replica.cycle(1, blocks: 0..<2)
        try await replica.cycle(0, blocks: 0..<20)
        let newest = try await replica.cycle(2, blocks: 2..<3)
        await #expect(throws: SparseDisk.Full.self) { try await replica.cycle(3, blocks: 2..<6) }
        #expect(replica.store.points.map(\.id) == [first, newest])
        try await replica.store.revert()
        #expect(try await Data(disk.read(at: 0, count: 4 * size)) == Data(filled(2 * size) + filled(size, 2) + filled(size)))
        try await replica.store.revert(to: first)
        #expect(try await Data(disk.read(at: 0, count: 4 * size)) == Data(filled(2 * size, 1) + filled(2 * size)))
    }

    @Test func pinnedPointOfLargeDiskIsCopiedBetweenCycles() async throws {
        let size = RecoveryPointStore.blockByteCount
        let (disk, pinned) = (SparseDisk(capacity: 10), UUID())
        let replica = try await Replica(blockSize: size, blockCount: 1)
        let offsets: [UInt64] = [0, 3 << 40]
        for offset in offsets { try await disk.write(filled(size, 1), at: offset) }
        try await replica.store.setDisks(["root": disk])
        try await replica.store.adopt(id: pinned, capturedAt: replica.now, metadata: Data(), isPinned: true, now: replica.now)
        #expect(try await !replica.store.copyPinnedPoints { true })
        try await replica.cycle(2)
        #expect(try await replica.store.copyPinnedPoints { false })
        #expect(replica.store.usedJournalByteCount == UInt64(4 * size))
        try await replica.store.setDisks([:])
        try await replica.store.detach()
        try await replica.store.withPoint(pinned) { disks in
            let root = try #require(disks["root"])
            for offset in offsets {
                let content = try await Data(root.read(at: offset, count: 2 * size))
                #expect(content == Data(filled(size, 1) + filled(size)))
            }
        }
    }

    @Test func largeDiskIsListedAndRevertedByItsData() async throws {
        let size = RecoveryPointStore.blockByteCount
        let (disk, pinned) = (SparseDisk(capacity: 2), UUID())
        let replica = try await Replica(blockSize: size, blockCount: 1)
        let store = replica.store
        let (middle, last) = (disk.byteCount / 2 + UInt64(size), disk.byteCount - UInt64(size))
        try await disk.write(filled(size, 1), at: last)
        try await store.setDisks(["root": disk])
        try await store.adopt(id: pinned, capturedAt: replica.now, metadata: Data(), isPinned: true, now: replica.now)
        try await store.preservePinnedPoints()

        try await store.beginCycle(now: replica.now)
        try await store.write(filled(size, 2), to: "root", at: middle)
        let found = try await store.dataRanges(of: "root", in: 0..<disk.byteCount)
        let expected: [Range<UInt64>] = [middle..<middle + UInt64(size), last..<disk.byteCount]
        #expect(found.ranges == expected && found.end == disk.byteCount)
        try await store.zero("root", in: last..<disk.byteCount)
        let newest = try await replica.commit()
        for (point, start) in [(pinned, last), (newest, middle)] {
            let runs = try await store.withPoint(point) { disks in await [disks["root"]?.run(at: 512), disks["root"]?.run(at: start)] }
            #expect(runs == [ImageRun(isZero: true, end: start), ImageRun(isZero: false, end: start + UInt64(size))])
        }

        try await store.revert(to: pinned)
        #expect(try await disk.read(at: middle, count: size).isAllZero)
        #expect(try await Data(disk.read(at: last, count: size)) == Data(filled(size, 1)))
    }
}

/// A thin disk of 4 TiB on a volume with space for a few blocks.
private final class SparseDisk: ThinlyProvisioned {
    struct Full: Error {}

    let byteCount: UInt64 = 4 << 40
    let blockByteCount = RecoveryPointStore.blockByteCount
    let hasSnapshots = false
    private let capacity: Int
    /// The allocated blocks, by offset.
    private let blocks = Mutex<[UInt64: [UInt8]]>([:])

    init(capacity: Int) { self.capacity = capacity }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let stored = blocks.withLock { $0 }
        return stride(from: offset, to: offset + UInt64(count), by: blockByteCount).reduce(into: []) {
            $0 += stored[$1] ?? filled(blockByteCount)
        }
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try blocks.withLock { blocks in
            for start in stride(from: 0, to: bytes.count, by: blockByteCount) {
                guard blocks[offset + UInt64(start)] != nil || blocks.count < capacity else { throw Full() }
                blocks[offset + UInt64(start)] = Array(bytes[start..<start + blockByteCount])
            }
        }
    }

    func zero(at offset: UInt64, count: UInt64) async throws {
        blocks.withLock { blocks in
            for start in blocks.keys where (offset..<offset + count).contains(start) { blocks[start] = filled(blockByteCount) }
        }
    }

    func synchronize() async throws {}

    func run(at offset: UInt64) async -> ImageRun {
        let next = blocks.withLock { blocks in blocks.keys.filter { $0 >= offset }.min() } ?? byteCount
        return ImageRun(isZero: next > offset, end: next > offset ? next : offset + UInt64(blockByteCount))
    }
}
