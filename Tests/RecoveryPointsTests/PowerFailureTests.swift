import Foundation
import RecoveryPoints
import SeededRandom
import Testing

@Suite struct PowerFailureTests {
    /// Goal: every listed point has its committed content, no retained point disappears, and no journal space leaks.
    /// Method: random operations fail at a random write. Unflushed sectors are then lost, or stay in the cache for the next owner.
    @Test(arguments: UInt64(0)..<40)
    func pointsSurvive(seed: UInt64) async throws {
        var run = Run(replica: try await Replica(), random: SeededGenerator(seed: seed))
        for step in 0..<60 { try await run.step(Comment(rawValue: "seed \(seed), step \(step)")) }
        let store = run.replica.store
        try await store.detach()
        for point in store.points { try await store.delete(point.id) }
        #expect(store.usedJournalByteCount == 0)
    }

    /// A node can fail while its header is in the volume's cache. A point that the next owner lists must not disappear later.
    @Test func nextOwnerFlushesTheJournal() async throws {
        var replica = try await Replica(blockSize: 2_048)
        try await replica.cycle(1)
        try await replica.store.beginCycle(now: replica.now)
        replica.power.fail(after: 1)
        let point = UUID()
        await #expect(throws: Power.Failure.self) { try await replica.commit(id: point) }
        try #require(!replica.journal.isFlushed)
        replica.power.restore()
        try await replica.reopen()
        #expect(replica.store.basePoint?.id == point)
        #expect(replica.journal.isFlushed)
    }
}

private struct Run {
    var replica: Replica
    var random: SeededGenerator
    var expected: [UUID: [String: Data]] = [:]
    /// The points that the current operation must keep.
    var required: Set<UUID> = []
    /// The base point that the current operation is creating.
    var nextBase: UUID?
    var store: RecoveryPointStore { replica.store }

    mutating func step(_ place: Comment) async throws {
        replica.now += Double(random.below(2_400))
        let oldBase = store.basePoint?.id
        nextBase = oldBase
        required = Set(store.points.filter { $0.isPinned || $0.keepUntil ?? .distantPast > replica.now }.map(\.id))
        if random.chance(500) { replica.power.fail(after: random.below(random.chance(500) ? 30 : 90)) }
        var bases: [UUID?] = []
        do { try await operate(place) } catch is Power.Failure { bases = [oldBase] }
        replica.power.restore()
        if random.chance(600) {
            for disk in [replica.journal] + replica.disks.sorted(by: { $0.key < $1.key }).map(\.value) { disk.loseCache(using: &random) }
            try await replica.reopen()
        } else {
            try await store.setDisks(replica.disks)
        }
        try #require((bases + [nextBase]).contains(store.basePoint?.id), place)
        try #require(required.isSubset(of: store.points.map(\.id)), place)
        for point in store.points { try #require(try await replica.content(of: point.id) == expected[point.id], place) }
    }

    private mutating func operate(_ place: Comment) async throws {
        switch random.below(26) {
        case 0, 1: if let point = random.pick(store.points) { try await revert(to: point, place) }
        case 2: if let point = store.basePoint { try await revert(to: point, place) }
        case 3:
            guard let point = random.pick(store.points) else { return }
            required.remove(point.id)
            try await store.delete(point.id)
        case 4: try await runGuest()
        case 5:
            guard store.basePoint == nil else { return }
            let id = UUID()
            (expected[id], nextBase) = (replica.diskContent, id)
            try await store.adopt(id: id, capturedAt: replica.now, metadata: Data(), isPinned: true, now: replica.now)
        case 6:
            try await store.releaseDisk("data")
            replica.disks["data"] = VolatileDisk(byteCount: (1 + random.below(30)) * VolatileDisk.sector, power: replica.power)
        case 7: if let disk = replica.disks["root"] { disk.grow(to: disk.content.count + random.below(20) * VolatileDisk.sector) }
        case 8, 9, 10:
            try await cycle(["root"], place)
            if !store.summary.neededDisks.contains("data") { replica.disks["data"] = nil }
        case 11, 12:
            try await replica.compact()
            try await replica.truncateJournal()
        case 13, 14: for _ in 0..<random.below(20) { _ = try await store.copyPinnedPoints { true } }
        default: try await cycle(replica.disks.keys.sorted(), place)
        }
    }

    private mutating func runGuest() async throws {
        try await store.preservePinnedPoints()
        (required, nextBase) = (Set(store.points.filter(\.isPinned).map(\.id)), nil)
        try await store.detach()
        replica.power.restore()
        try await replica.disks["root"]?.write(filled(9 * Replica.block, UInt8(random.below(256))), at: 0)
        guard random.chance(700) else { return }
        let id = UUID()
        (expected[id], nextBase) = (replica.diskContent, id)
        try await store.adopt(id: id, capturedAt: replica.now, metadata: Data(), isPinned: true, now: replica.now)
    }

    private mutating func revert(to point: StoredPoint, _ place: Comment) async throws {
        for (name, size) in point.diskByteCounts where replica.disks[name]?.byteCount ?? 0 < size {
            replica.disks[name] = replica.disks[name] ?? VolatileDisk(byteCount: 0, power: replica.power)
            replica.disks[name]?.grow(to: Int(size))
        }
        try await store.setDisks(replica.disks)
        required.subtract(store.points.drop { $0 != point }.filter { !$0.isPinned }.map(\.id))
        nextBase = point.id
        try await store.revert(to: point.id)
        try requireDisks(hold: point.id, place)
    }

    private mutating func cycle(_ names: [String], _ place: Comment) async throws {
        let (id, resuming) = (UUID(), random.chance(300))
        try await store.beginCycle(disks: Set(names), resuming: resuming, now: replica.now)
        for name in names {
            var source = try #require(replica.disks[name]).content
            let blocks = stride(from: 0, to: source.count, by: Replica.block).map { $0..<min($0 + Replica.block, source.count) }
            if resuming {
                for (range, hash) in zip(blocks, try await store.hashes(of: name, in: 0..<UInt64(source.count))) {
                    let bytes = Array(source[range])
                    if BlockHashes.of(bytes) != [hash] { try await store.write(bytes, to: name, at: UInt64(range.lowerBound)) }
                }
            }
            for _ in 0..<random.below(random.chance(200) ? 30 : 6) {
                let range = blocks[random.below(blocks.count)]
                let bytes = filled(range.count, random.chance(250) ? 0 : UInt8(random.below(256)))
                source.overwrite(bytes, at: range.lowerBound)
                if bytes[0] == 0, random.chance(500) {
                    try await store.zero(name, in: UInt64(range.lowerBound)..<UInt64(range.upperBound))
                } else {
                    try await store.write(bytes, to: name, at: UInt64(range.lowerBound))
                }
            }
            expected[id, default: [:]][name] = Data(source)
        }
        if names.count == replica.disks.count, random.chance(100) { return }
        nextBase = id
        try await replica.commit(id: id, keep: .seconds(3_600 * random.below(6)))
        try requireDisks(hold: id, place)
    }

    private func requireDisks(hold point: UUID, _ place: Comment) throws {
        for (name, content) in try #require(expected[point]) {
            let disk = try #require(replica.disks[name])
            try #require(Data(disk.content) == content + Data(count: disk.content.count - content.count) && disk.isFlushed, place)
        }
    }
}
