import DiskImages
import Foundation
import RecoveryPoints

/// A store on volatile disks, with a clock.
struct Replica {
    /// With this block size, a map page covers 32 blocks.
    static let block = 256

    let power = Power()
    let journal: VolatileDisk
    let blockSize: Int
    var disks: [String: VolatileDisk]
    var store: RecoveryPointStore
    var now = Date(timeIntervalSince1970: 1_800_000_000)
    private let grow: RecoveryPointStore.Grow

    init(blockSize: Int = block, blockCount: Int = 70, slotLimit: Int = 100_000) async throws {
        let journal = VolatileDisk(byteCount: 16 * blockSize, power: power)
        self.journal = journal
        self.blockSize = blockSize
        disks = [
            "root": VolatileDisk(byteCount: blockCount * blockSize, power: power),
            "data": VolatileDisk(byteCount: 3 * blockSize + VolatileDisk.sector, power: power),
        ]
        grow = { minimum, _ in
            journal.grow(to: min(Int(minimum), slotLimit * blockSize), with: 0xee)
            return journal
        }
        store = try await RecoveryPointStore(journal: journal, disks: disks, blockSize: blockSize, grow: grow)
    }

    var diskContent: [String: Data] { disks.mapValues { Data($0.content) } }

    mutating func reopen() async throws {
        store = try await RecoveryPointStore(journal: journal, disks: disks, blockSize: blockSize, grow: grow)
    }

    /// Compacts the journal in the smallest steps.
    func compact() async throws {
        let size = store.summary.compactedByteCount
        var position: Int? = 0
        while let next = position { position = try await store.compact(into: size, from: next) { true } }
    }

    mutating func truncateJournal() async throws {
        try await reopen()
        journal.truncate(to: store.summary.occupiedByteCount)
    }

    /// Runs a cycle that fills some blocks of the root disk.
    @discardableResult
    func cycle(_ byte: UInt8, blocks: Range<Int> = 0..<2, keep: Duration = .seconds(86_400)) async throws -> UUID {
        try await store.beginCycle(now: now)
        try await store.write(filled(blocks.count * blockSize, byte), to: "root", at: UInt64(blocks.lowerBound * blockSize))
        return try await commit(keep: keep)
    }

    @discardableResult
    func commit(id: UUID = UUID(), keep: Duration = .seconds(86_400)) async throws -> UUID {
        try await store.commit(id: id, capturedAt: .distantFuture, metadata: Data([1, 2]), now: now, keep: keep).id
    }

    func content(of point: UUID) async throws -> [String: Data] {
        try await store.withPoint(point) { disks in
            var content: [String: Data] = [:]
            for (name, disk) in disks { content[name] = Data(try await disk.read(at: 0, count: Int(disk.byteCount))) }
            // A reader that skips the reported holes must get the same content.
            for (name, disk) in disks {
                var offset: UInt64 = 0
                while offset < disk.byteCount {
                    let run = await disk.run(at: offset)
                    if run.isZero { content[name]?.resetBytes(in: Int(offset)..<Int(run.end)) }
                    offset = run.end
                }
            }
            return content
        }
    }
}
