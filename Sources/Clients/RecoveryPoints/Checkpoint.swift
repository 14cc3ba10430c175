import DiskImages
import Foundation

/// A durable catalog, and its format in the journal.
///
/// Slots 0 and 1 each hold a header of six little-endian words: the CRC-32 of the rest of the slot, the magic number, the format version,
/// the sequence number, the length of the catalog, and a reference to the first overflow slot. The catalog follows as JSON. Each overflow
/// slot starts with a reference to the next one, and continues the JSON.
struct Checkpoint: Sendable {
    static let headerByteCount = 48
    private static let magic = Array("APUSRPJL".utf8).words[0]
    private static let version: UInt64 = 1

    var catalog = Catalog()
    var sequence: UInt64 = 0
    /// The header that is known to be durable. The next checkpoint overwrites the other one first.
    var headerSlot = 1
    var overflowSlots: [Int] = []

    /// The number of slots that data must leave free, so that points can still be deleted or restored when the journal is full.
    var reserveCount: Int {
        let pageCounts = catalog.entries.map { $0.maps.values.reduce(0) { $0 + $1.pages.words.count } }
        // Merging maps rewrites only pages that exist.
        let existing: Int = catalog.entries.flatMap(\.maps.values).reduce(0) { $0 + $1.pageNumbers.count }
        return 8 + 2 * overflowSlots.count + min(pageCounts.max() ?? 0, existing)
    }

    /// Reads the newest valid checkpoint.
    static func read(from journal: JournalReader) async throws -> Checkpoint {
        guard journal.slotCount >= 2 else { throw RecoveryPointError.damaged("it is smaller than its headers") }
        let headers = try await journal.device.read([0, 1])
        let valid = headers.filter { $0.value.words.starts(with: [Array($0.value[8...]).checksum, magic]) }
        guard let (slot, header) = valid.max(by: { ($0.value.words[3], $0.key) < ($1.value.words[3], $1.key) }) else {
            // Slot 1 stays zero until the first header is durable in slot 0.
            guard headers[1]?.isAllZero == true else { throw RecoveryPointError.damaged("both headers are invalid") }
            return Checkpoint()
        }
        let fields = header.words
        guard fields[2] == version else { throw RecoveryPointError.unsupportedVersion(fields[2]) }
        var checkpoint = Checkpoint(sequence: fields[3], headerSlot: slot)
        var (json, next) = (Data(header[headerByteCount...]), fields[5])
        while json.count < fields[4], let slot = next.slot {
            let block = try await journal.block(next)
            checkpoint.overflowSlots.append(slot)
            json += block[8...]
            next = Array(block[..<8]).words[0]
        }
        checkpoint.catalog = try JSONDecoder().decode(Catalog.self, from: json.prefix(Int(clamping: fields[4])))
        return checkpoint
    }

    static func header(sequence: UInt64, json: [UInt8], overflow: SlotReference, blockSize: Int) -> [UInt8] {
        let fields = [UInt8](words: [magic, version, sequence, UInt64(json.count), overflow])
        let content = fields + json.resized(to: blockSize - headerByteCount)
        return [UInt8](words: [content.checksum]) + content
    }
}
