import DiskImages
import Foundation

/// Allocates journal slots and writes checkpoints. It is copy-on-write: it never overwrites a slot that the last checkpoint uses.
final class JournalWriter {
    private(set) var reader: JournalReader
    private(set) var checkpoint: Checkpoint
    private let grow: RecoveryPointStore.Grow
    /// The slots that the next checkpoint will use.
    private var used: PackedWords
    /// The slots that the last checkpoint uses.
    private var protected = PackedWords()
    /// The number of slots that are used or protected.
    private var busyCount = 0
    /// No slot below this one is free.
    private var searchStart = 0
    /// See ``Checkpoint/reserveCount``.
    private var reserveCount = 0
    private var hasUnflushedSlots = false

    init(_ reader: JournalReader, grow: @escaping RecoveryPointStore.Grow) async throws {
        // The previous writer may have left a header in the volume's write cache. Nothing may depend on it before it is durable.
        try await reader.device.bytes.synchronize()
        self.reader = reader
        self.grow = grow
        checkpoint = try await Checkpoint.read(from: reader)
        used = checkpoint.catalog.usedSlots
        protectCheckpoint()
    }

    /// Stores data blocks. Blocks of zeros take no slot.
    func store(_ blocks: [Int: [UInt8]]) async throws -> [Int: SlotReference] {
        let data = blocks.filter { !$0.value.isAllZero }.sorted { $0.key < $1.key }
        let references = try await append(data.map(\.value), leaving: reserveCount)
        return blocks.mapValues { _ in .zeroBlock }.merging(zip(data.map(\.key), references)) { $1 }
    }

    /// Copies blocks to the lowest free slots. It can use the reserve, because the caller frees the originals.
    func copy(_ references: [Int: SlotReference]) async throws -> [Int: SlotReference] {
        let blocks = try await reader.blocks(references).sorted { $0.key < $1.key }
        return Dictionary(uniqueKeysWithValues: zip(blocks.map(\.key), try await append(blocks.map(\.value), leaving: 0)))
    }

    /// Returns the map with one of its pages in the lowest free slot.
    func moving(page number: Int, of map: BlockMap) async throws -> BlockMap {
        var moved = map
        moved.pages[number] = try await append([reader.block(map.pages[number])], leaving: 0)[0]
        free(map.pages[number])
        return moved
    }

    /// Enlarges the journal if map pages have used a part of the reserve, or if `catalog` needs a larger one.
    func ensureReserve(for catalog: Catalog) async throws {
        try await ensureCapacity(used.setBitCount + 2 + Checkpoint(catalog: catalog, overflowSlots: checkpoint.overflowSlots).reserveCount)
    }

    /// Returns the map with new references for some blocks, and frees the slots that they replace.
    func updating(_ map: BlockMap, with references: [Int: SlotReference]) async throws -> BlockMap {
        var map = map
        let perPage = reader.blocksPerPage
        for batch in Dictionary(grouping: references, by: { $0.key / perPage }).sorted(by: { $0.key < $1.key }).batches {
            var pages: [[SlotReference]] = []
            for (number, changes) in batch {
                var page = try await reader.page(map.pages[number])
                for (block, reference) in changes {
                    free(page[block % perPage])
                    page[block % perPage] = reference
                }
                free(map.pages[number])
                pages.append(page)
            }
            for (index, reference) in try await append(pages.map { [UInt8](words: $0) }, leaving: 0).enumerated() {
                map.pages[batch[index].key] = reference
                reader.remember(pages[index], as: reference)
            }
        }
        return map
    }

    /// Moves the blocks below `blockCount` that `older` lacks into it, and frees the rest of `newer`.
    func merging(_ newer: BlockMap, into older: BlockMap, blockCount: Int) async throws -> BlockMap {
        var merged = older
        for number in newer.pageNumbers {
            let existing = try await reader.page(older.pages[number])
            var moved: [Int: SlotReference] = [:]
            for (index, reference) in try await reader.page(newer.pages[number]).enumerated() where reference != .absent {
                let block = number * reader.blocksPerPage + index
                if existing[index] == .absent, block < blockCount { moved[block] = reference } else { free(reference) }
            }
            free(newer.pages[number])
            merged = try await updating(merged, with: moved)
        }
        merged.isComplete = newer.isComplete
        return merged
    }

    func free(_ map: BlockMap) async throws {
        for page in map.pages.words where page != .absent {
            do { for reference in try await reader.page(page) { free(reference) } } catch RecoveryPointError.damaged {
                // The blocks of a damaged page stay allocated. An error here would make the damaged point impossible to delete.
            }
            free(page)
        }
    }

    func free(_ reference: SlotReference) {
        guard let slot = reference.slot else { return }
        reader.remember(nil, as: reference)
        used[bit: slot] = false
        guard !protected[bit: slot] else { return }
        busyCount -= 1
        searchStart = min(searchStart, slot)
    }

    /// Makes the catalog and all stored blocks durable, atomically.
    func save(_ catalog: Catalog) async throws {
        var next = Checkpoint(catalog: catalog, sequence: checkpoint.sequence + 1, headerSlot: 1 - checkpoint.headerSlot)
        used.removeTrailingZeros()
        next.catalog.usedSlots = used
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let (json, size) = ([UInt8](try encoder.encode(next.catalog)), reader.blockSize)
        var overflow = SlotReference.absent
        for part in json.dropFirst(size - Checkpoint.headerByteCount).chunks(of: size - 8).reversed() {
            overflow = try await append([[UInt8](words: [overflow]) + part.resized(to: size - 8)], leaving: 0)[0]
            if let slot = overflow.slot { next.overflowSlots.append(slot) }
        }
        let header = Checkpoint.header(sequence: next.sequence, json: json, overflow: overflow, blockSize: size)
        let bytes = reader.device.bytes
        if hasUnflushedSlots { try await bytes.synchronize() }
        try await bytes.write(header, at: UInt64(next.headerSlot * size))
        try await bytes.synchronize()
        // The second copy protects against later damage to the first, so it needs no flush.
        try await bytes.write(header, at: UInt64(checkpoint.headerSlot * size))
        (checkpoint, used, hasUnflushedSlots) = (next, next.catalog.usedSlots, false)
        protectCheckpoint()
    }

    private func protectCheckpoint() {
        protected = used
        for slot in [0, 1] + checkpoint.overflowSlots { protected[bit: slot] = true }
        (busyCount, searchStart) = (protected.setBitCount, 0)
        reserveCount = checkpoint.reserveCount
    }

    private func append(_ blocks: [[UInt8]], leaving reserve: Int) async throws -> [SlotReference] {
        guard !blocks.isEmpty else { return [] }
        try await ensureCapacity(busyCount + blocks.count + reserve)
        let slots = blocks.map { _ in
            while used[bit: searchStart] || protected[bit: searchStart] { searchStart += 1 }
            used[bit: searchStart] = true
            return searchStart
        }
        busyCount += slots.count
        hasUnflushedSlots = true
        try await reader.device.write(Dictionary(uniqueKeysWithValues: zip(slots, blocks)))
        return zip(slots, blocks).map { SlotReference(slot: $0, content: $1) }
    }

    private func ensureCapacity(_ slotCount: Int) async throws {
        guard slotCount > reader.slotCount else { return }
        // Geometric growth keeps the number of extents small.
        let preferred = max(slotCount, reader.slotCount * 3 / 2, reader.slotCount + 1_024)
        let size = reader.blockSize
        reader = JournalReader(try await grow(UInt64(slotCount * size), UInt64(preferred * size)), blockSize: size)
        guard slotCount <= reader.slotCount else { throw RecoveryPointError.journalFull(neededByteCount: UInt64(slotCount * size)) }
    }
}
