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
            try await read(catalog.chain(from: index, disk: name), of: name, byteCount: size, for: disk, into: disk.write)
            if pending == .revert { try await disk.clear(from: size) }
            try await disk.bytes.synchronize()
        }
        try await discardStaged()
        // The disks of the base point need no maps now. Older points inherit the blocks of the other disks.
        for newer in catalog.entries.indices[index...].reversed() where newer > index || !catalog.entries[index].point.isPinned {
            for name in sizes.keys { if let map = catalog.entries[newer].maps.removeValue(forKey: name) { try await journal.free(map) } }
            if newer > index { try await remove(at: newer) }
        }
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
            for (name, size) in point.diskByteCounts.sorted(by: { $0.key < $1.key }) {
                try await prepareWrites(catalog.chain(from: index, disk: name), to: name, byteCount: size)
            }
            try await moveBefore(point, pinned: newer.filter(\.isPinned))
            try await discardStaged()
            catalog.setBase(point)
            catalog.pending = .revert
            try await save()
        }
        try await finishPendingWork()
        return point
    }

    /// Verifies the blocks that a commit or revert will write, and allocates them on a thin disk. After its checkpoint, the operation
    /// cannot be undone, so damage and lack of space must be detected first.
    func prepareWrites(_ chain: [BlockMap], to name: String, byteCount: UInt64) async throws {
        let disk = try shared.disk(name, atLeast: byteCount)
        var reservation = BlockReservation(on: disk)
        try await read(chain, of: name, byteCount: byteCount, for: disk) { try await reservation?.add($0) }
        try await reservation?.finish()
    }

    /// Moves pinned points to the front of the sequence, where they survive a revert to `target`.
    private func moveBefore(_ target: StoredPoint, pinned: [StoredPoint]) async throws {
        guard !pinned.isEmpty else { return }
        for point in pinned + [target] { try await makeSelfContained(point) }
        catalog.entries =
            catalog.entries.filter { pinned.contains($0.point) } + catalog.entries.filter { !pinned.contains($0.point) }
    }

    /// Drops all points except the pinned ones that do not depend on the disks, without a checkpoint.
    func detach() async throws -> [StoredPoint] {
        let points = catalog.points
        func isKept(_ entry: Catalog.Entry) -> Bool { entry.point.isPinned && entry.isSelfContained }
        for map in catalog.entries.filter({ !isKept($0) }).flatMap(\.maps.values) { try await journal.free(map) }
        catalog.entries = catalog.entries.filter(isKept)
        try await discardStaged()
        (catalog.base, catalog.attachedDisks, catalog.pending) = (nil, [], nil)
        return points.filter { !catalog.points.contains($0) }
    }

    /// Adds a point as the new base point, without a checkpoint.
    func append(_ point: StoredPoint) throws {
        guard point.metadata.count <= 256 << 10 else { throw RecoveryPointError.invalidRequest("the metadata exceeds 256 KiB") }
        guard !catalog.entries.contains(where: { $0.point.id == point.id }) else {
            throw RecoveryPointError.invalidRequest("recovery point \(point.id) already exists")
        }
        catalog.entries.append(Catalog.Entry(point: point))
        catalog.setBase(point)
    }

    /// Removes the points that have expired and have no reader, without a checkpoint.
    func expire(now: Date) async throws {
        for point in Retention.expired(among: catalog.points, now: now) where point.id != catalog.base && shared.beginRemoval(point.id) {
            try await remove(at: catalog.index(of: point.id))
        }
    }

    /// Removes a point, and passes the blocks that its predecessor needs to the predecessor.
    func remove(at index: Int) async throws {
        for (name, map) in catalog.entries.remove(at: index).maps.sorted(by: { $0.key < $1.key }) {
            let older = catalog.lastIndex(with: name, before: index)
            let olderMap = older.flatMap { catalog.entries[$0].maps[name] } ?? BlockMap()
            if let older, let size = catalog.entries[older].point.diskByteCounts[name], !olderMap.isComplete {
                catalog.entries[older].maps[name] = try await journal.merging(map, into: olderMap, blockCount: blockCount(size))
            } else {
                try await journal.free(map)
            }
        }
    }

    /// Frees the staged blocks. The resume token stays valid only if `kept` is given and covers all of them.
    func discardStaged(except kept: Set<String>? = nil) async throws {
        if kept?.isSuperset(of: catalog.staged.keys) != true { catalog.resumeToken = nil }
        for (name, map) in catalog.staged where kept?.contains(name) != true {
            try await journal.free(map)
            catalog.staged[name] = nil
        }
    }

    func makeSelfContained(_ point: StoredPoint) async throws {
        for name in point.diskByteCounts.keys.sorted() { try await preserve(name, at: catalog.index(of: point.id)) }
    }

    /// Copies blocks of a point into its own map: those that `changes` will overwrite, or all of them.
    func preserve(_ name: String, at index: Int, before changes: BlockMap? = nil) async throws {
        guard let size = catalog.entries[index].point.diskByteCounts[name], catalog.entries[index].maps[name]?.isComplete != true else {
            return
        }
        guard let changes else {
            while try await !continueFullCopy(of: name, at: index) {}
            return
        }
        try await forEachPage(of: [changes], byteCount: size) { try await copy($1, inPage: $0, of: name, at: index, includingZeros: true) }
    }

    /// Copies up to 64 MiB more of a point's disk into its own map. Returns whether the map is complete.
    func continueFullCopy(of name: String, at index: Int) async throws -> Bool {
        let map = catalog.entries[index].maps[name] ?? BlockMap()
        guard let size = catalog.entries[index].point.diskByteCounts[name], !map.isComplete else { return true }
        let (start, count, perPage) = (map.copiedBlockCount ?? 0, blockCount(size), journal.reader.blocksPerPage)
        let chain = catalog.chain(from: index + 1, disk: name)
        let allocation = try shared.allocation(of: name, byteCount: size, through: chain, in: journal.reader)
        let (numbers, end) = try await allocation.nextBlocks(in: start..<count, limit: perPage / 8)
        if !numbers.isEmpty { try await copy(numbers, inPage: start / perPage, of: name, at: index, includingZeros: false) }
        catalog.entries[index].maps[name, default: map].copiedBlockCount = end < count ? end : nil
        catalog.entries[index].maps[name]?.isComplete = end == count
        return end == count
    }

    private func copy(_ numbers: [Int], inPage page: Int, of name: String, at index: Int, includingZeros: Bool) async throws {
        let (map, size) = (catalog.entries[index].maps[name] ?? BlockMap(), catalog.entries[index].point.diskByteCounts[name] ?? 0)
        let chain = catalog.chain(from: index + 1, disk: name)
        let existing = try await journal.reader.page(map.pages[page])
        var copies: [Int: SlotReference] = [:]
        for batch in numbers.filter({ existing[$0 % existing.count] == .absent }).batches {
            try Task.checkCancellation()
            let blocks = try await journal.reader.read(batch, through: chain) { try shared.disk(name, atLeast: size) }
            copies.merge(try await journal.store(blocks).filter { includingZeros || $0.value != .zeroBlock }) { $1 }
        }
        catalog.entries[index].maps[name] = try await journal.updating(map, with: copies)
    }

    /// Reads and verifies the blocks that the maps replace on a target, in ascending order.
    ///
    /// A complete map replaces all blocks, so it skips those that are zero in the maps and on the target.
    func read(
        _ chain: [BlockMap], of name: String, byteCount: UInt64, for target: BlockDevice,
        into consume: ([Int: [UInt8]]) async throws -> Void
    ) async throws {
        func read(_ numbers: [Int]) async throws {
            for batch in numbers.batches {
                try Task.checkCancellation()
                try await consume(journal.reader.read(batch, through: chain) { try shared.disk(name, atLeast: byteCount) })
            }
        }
        guard chain.last?.isComplete == true else { return try await forEachPage(of: chain, byteCount: byteCount) { try await read($1) } }
        let allocation = BlockAllocation(journal: journal.reader, chain: chain, disk: target)
        var remaining = 0..<blockCount(byteCount)
        while !remaining.isEmpty {
            let (numbers, end) = try await allocation.nextBlocks(in: remaining, limit: journal.reader.blocksPerPage)
            try await read(numbers)
            remaining = end..<remaining.upperBound
        }
    }

    /// Lists the blocks that any of the maps contains, one page at a time.
    private func forEachPage(of maps: [BlockMap], byteCount: UInt64, _ body: (Int, [Int]) async throws -> Void) async throws {
        let (count, perPage) = (blockCount(byteCount), journal.reader.blocksPerPage)
        for page in Set(maps.flatMap(\.pageNumbers)).sorted() where page * perPage < count {
            var numbers: Set<Int> = []
            for map in maps where map.pages[page] != .absent {
                numbers.formUnion(try await journal.reader.blockNumbers(in: map, page: page))
            }
            if !numbers.isEmpty { try await body(page, numbers.filter { $0 < count }.sorted()) }
        }
    }

    func blockCount(_ byteCount: UInt64) -> Int { (Int(byteCount) + shared.blockSize - 1) / shared.blockSize }
}
