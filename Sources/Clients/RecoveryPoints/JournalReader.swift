import DiskImages
import Synchronization

/// Reads blocks and map pages from the journal, and verifies their checksums.
final class JournalReader: Sendable {
    private static let cachedPageLimit = 128

    let device: BlockDevice
    private let cache = Mutex<[SlotReference: [SlotReference]]>([:])

    init(_ bytes: any ImageBytes, blockSize: Int) { device = BlockDevice(bytes: bytes, blockSize: blockSize) }

    var blockSize: Int { device.blockSize }
    var blocksPerPage: Int { blockSize / 8 }
    var slotCount: Int { min(Int(device.bytes.byteCount) / blockSize, 1 << 32) }

    func blocks(_ references: [Int: SlotReference]) async throws -> [Int: [UInt8]] {
        let slots = try await device.read(references.values.compactMap(\.slot).filter { $0 < slotCount })
        return try references.mapValues { reference in
            guard let slot = reference.slot else { return .zeros(blockSize) }
            guard let block = slots[slot], SlotReference(slot: slot, content: block) == reference else {
                throw RecoveryPointError.damaged("block \(slot) is missing or has a wrong checksum")
            }
            return block
        }
    }

    func block(_ reference: SlotReference) async throws -> [UInt8] { try await blocks([0: reference])[0] ?? [] }

    func page(_ reference: SlotReference) async throws -> [SlotReference] {
        if let page = cache.withLock({ $0[reference] }) { return page }
        let page = try await block(reference).words
        remember(page, as: reference)
        return page
    }

    /// Adds a page to the cache, or removes it.
    func remember(_ page: [SlotReference]?, as reference: SlotReference) {
        cache.withLock { cache in
            if page != nil, cache.count >= Self.cachedPageLimit, let victim = cache.keys.randomElement() { cache[victim] = nil }
            cache[reference] = page
        }
    }

    /// The numbers of the blocks that a page of a map contains.
    func blockNumbers(in map: BlockMap, page number: Int) async throws -> [Int] {
        let page = try await page(map.pages[number])
        return page.indices.filter { page[$0] != .absent }.map { number * blocksPerPage + $0 }
    }

    /// Reads each block from the first map that contains it, and otherwise from the disk.
    func read(_ numbers: [Int], through chain: [BlockMap], disk: () throws -> BlockDevice) async throws -> [Int: [UInt8]] {
        var found: [Int: SlotReference] = [:]
        for map in chain where map.isComplete || !map.pages.words.isEmpty {
            for number in numbers where found[number] == nil {
                let reference = try await page(map.pages[number / blocksPerPage])[number % blocksPerPage]
                if reference != .absent || map.isComplete { found[number] = reference }
            }
        }
        let stored = try await blocks(found)
        let others = numbers.filter { found[$0] == nil }
        return others.isEmpty ? stored : try await disk().readSparse(others).merging(stored) { $1 }
    }
}
