import DiskImages
import Foundation

/// Changes the sequence of recovery points and the disks. After an error, its state is invalid and must be read from the journal again.
final class PointHistory {
    let journal: JournalWriter
    let shared: SharedState
    /// The catalog of the next checkpoint.
    var catalog: Catalog

    init(journal: JournalWriter, shared: SharedState) {
        self.journal = journal
        self.shared = shared
        catalog = journal.checkpoint.catalog
        shared.publish(journal.checkpoint, in: journal.reader)
    }

    func save() async throws {
        try await journal.save(catalog)
        shared.publish(journal.checkpoint, in: journal.reader)
    }

    /// Makes the disks hold the base point. It is safe to repeat after a crash.
    func finishPendingWork() async throws {
        guard let pending = catalog.pending, let index = catalog.baseIndex else { return }
        let sizes = catalog.entries[index].point.diskByteCounts
        for (name, size) in sizes.sorted(by: { $0.key < $1.key }) where pending == .revert || catalog.staged[name] != nil {
            let disk = try shared.disk(name, atLeast: size)
            try await read(catalog.chain(from: index, disk: name), of: name, byteCount: size, into: disk.write)
            if pending == .revert, disk.bytes.byteCount > size { try await disk.bytes.zero(at: size, count: disk.bytes.byteCount - size) }
            try await disk.bytes.synchronize()
        }
        try await discardStaged()
        try await dropEntries(from: index + 1)
        catalog.pending = nil
        try await save()
    }

    func revert(to id: UUID?) async throws -> StoredPoint {
        let index = try catalog.index(of: id ?? catalog.base)
        let point = catalog.entries[index].point
        for (name, size) in point.diskByteCounts { _ = try shared.disk(name, atLeast: size) }
        if point.id != catalog.base || catalog.attachedDisks != Set(point.diskByteCounts.keys) {
            let newer = catalog.points[(index + 1)...]
            for other in newer where !other.isPinned { try shared.requireUnused(other.id) }
            // A damaged point must be detected while the newer points still exist.
            for (name, size) in point.diskByteCounts {
                try await read(catalog.chain(from: index, disk: name), of: name, byteCount: size) { _ in }
            }
            try await moveBefore(point, pinned: newer.filter(\.isPinned))
            try await discardStaged()
            (catalog.base, catalog.attachedDisks, catalog.pending) = (point.id, Set(point.diskByteCounts.keys), .revert)
            try await save()
        }
        try await finishPendingWork()
        return point
    }

    /// Moves pinned points to the front of the sequence, where they survive a revert to `target`.
    private func moveBefore(_ target: StoredPoint, pinned: [StoredPoint]) async throws {
        guard !pinned.isEmpty else { return }
        for point in pinned + [target] { try await makeSelfContained(point) }
        catalog.entries =
            catalog.entries.filter { pinned.contains($0.point) } + catalog.entries.filter { !pinned.contains($0.point) }
    }

    /// Drops the points that depend on the disks, without a checkpoint.
    func detach() async throws -> [StoredPoint] {
        let points = catalog.points
        let keptCount = catalog.entries[..<points.count].lastIndex(where: \.isSelfContained).map { $0 + 1 } ?? 0
        try await dropEntries(from: keptCount)
        try await discardStaged()
        (catalog.base, catalog.attachedDisks, catalog.pending) = (nil, [], nil)
        return Array(points[keptCount...])
    }

    /// Adds a point as the new base point, without a checkpoint.
    func append(_ point: StoredPoint) throws {
        guard point.metadata.count <= 256 << 10 else { throw RecoveryPointError.invalidRequest("the metadata exceeds 256 KiB") }
        guard !catalog.entries.contains(where: { $0.point.id == point.id }) else {
            throw RecoveryPointError.invalidRequest("recovery point \(point.id) already exists")
        }
        catalog.entries.append(Catalog.Entry(point: point))
        (catalog.base, catalog.attachedDisks) = (point.id, Set(point.diskByteCounts.keys))
    }

    /// Removes the points that have expired and have no reader, without a checkpoint.
    func expire(now: Date) async throws {
        for point in catalog.points where point.id != catalog.base && !Retention.keeps(point, now: now) && shared.beginRemoval(point.id) {
            try await remove(at: catalog.index(of: point.id))
        }
    }

    /// Removes a point, and passes the blocks that its predecessor needs to the predecessor.
    func remove(at index: Int) async throws {
        let older = index > 0 ? catalog.entries[index - 1] : nil
        for (name, map) in catalog.entries.remove(at: index).maps.sorted(by: { $0.key < $1.key }) {
            let olderMap = older?.maps[name] ?? BlockMap()
            if let size = older?.point.diskByteCounts[name], !olderMap.isComplete {
                catalog.entries[index - 1].maps[name] = try await journal.merging(map, into: olderMap, blockCount: blockCount(size))
            } else {
                try await journal.free(map)
            }
        }
    }

    func discardStaged(except kept: Set<String> = []) async throws {
        for (name, map) in catalog.staged where !kept.contains(name) {
            try await journal.free(map)
            catalog.staged[name] = nil
        }
    }

    func makeSelfContained(_ point: StoredPoint) async throws {
        for name in point.diskByteCounts.keys.sorted() { try await preserve(name, at: catalog.index(of: point.id)) }
    }

    /// Copies blocks of a point into its own map: those that `changes` will overwrite, or all of them.
    func preserve(_ name: String, at index: Int, before changes: BlockMap? = nil) async throws {
        var map = catalog.entries[index].maps[name] ?? BlockMap()
        guard let size = catalog.entries[index].point.diskByteCounts[name], !map.isComplete else { return }
        let chain = catalog.chain(from: index + 1, disk: name)
        try await forEachPage(of: [changes ?? BlockMap(isComplete: true)], byteCount: size) { page, numbers in
            let existing = try await journal.reader.page(map.pages[page])
            var copies: [Int: SlotReference] = [:]
            for batch in numbers.filter({ existing[$0 % existing.count] == .absent }).batches {
                try Task.checkCancellation()
                let blocks = try await journal.reader.read(batch, through: chain) { try shared.disk(name, atLeast: size) }
                copies.merge(try await journal.store(blocks).filter { changes != nil || $0.value != .zeroBlock }) { $1 }
            }
            map = try await journal.updating(map, with: copies)
        }
        map.isComplete = changes == nil
        catalog.entries[index].maps[name] = map
    }

    /// Reads and verifies all blocks that the maps contain.
    func read(_ chain: [BlockMap], of name: String, byteCount: UInt64, into consume: ([Int: [UInt8]]) async throws -> Void) async throws {
        try await forEachPage(of: chain, byteCount: byteCount) { _, numbers in
            for batch in numbers.batches {
                try Task.checkCancellation()
                try await consume(journal.reader.read(batch, through: chain) { try shared.disk(name, atLeast: byteCount) })
            }
        }
    }

    /// Lists the blocks that any of the maps contains, one page at a time.
    private func forEachPage(of maps: [BlockMap], byteCount: UInt64, _ body: (Int, [Int]) async throws -> Void) async throws {
        let (count, perPage) = (blockCount(byteCount), journal.reader.blocksPerPage)
        for page in 0..<(count + perPage - 1) / perPage {
            var numbers = maps.contains(where: \.isComplete) ? Set(page * perPage..<(page + 1) * perPage) : []
            for map in maps where map.pages[page] != .absent {
                numbers.formUnion(try await journal.reader.blockNumbers(in: map, page: page))
            }
            if !numbers.isEmpty { try await body(page, numbers.filter { $0 < count }.sorted()) }
        }
    }

    private func dropEntries(from index: Int) async throws {
        for map in catalog.entries[index...].flatMap(\.maps.values) { try await journal.free(map) }
        catalog.entries.removeSubrange(index...)
    }

    func blockCount(_ byteCount: UInt64) -> Int { (Int(byteCount) + shared.blockSize - 1) / shared.blockSize }
}
