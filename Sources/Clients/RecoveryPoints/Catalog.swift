import Foundation

/// The root of the journal's content. Each checkpoint replaces it atomically. The property names are part of the stored format.
struct Catalog: Codable, Sendable {
    struct Entry: Codable, Sendable {
        var point: StoredPoint
        /// For each disk, the blocks that differ from the next entry with that disk, or else from the disk itself.
        var maps: [String: BlockMap] = [:]

        /// Whether the point needs neither later entries nor the disks.
        var isSelfContained: Bool { point.diskByteCounts.keys.allSatisfy { maps[$0]?.isComplete == true } }
    }

    /// Disk writes that a checkpoint has decided, and that must be repeated after a crash.
    enum PendingWork: String, Codable { case apply, revert }

    var entries: [Entry] = []
    /// The point that the disks hold when no work is pending. It is the last entry, except during a revert.
    var base: UUID?
    /// The disks that hold the base point.
    var attachedDisks: Set<String> = []
    /// See ``JournalSummary/retiredDisks``.
    var retiredDisks: Set<String>?
    /// The blocks of the current cycle. They are part of the base point only while `apply` is pending.
    var staged: [String: BlockMap] = [:]
    /// See ``RecoveryPointStore/resumeToken``.
    var resumeToken: Data?
    var pending: PendingWork?
    /// The allocation bitmap of the journal, without the slots of the catalog itself.
    var usedSlots = PackedWords()

    var baseIndex: Int? { entries.lastIndex { $0.point.id == base } }
    var basePoint: StoredPoint? { baseIndex.map { entries[$0].point } }
    /// The points that can be read, which excludes those that a pending revert is overwriting.
    var points: [StoredPoint] { entries.prefix(baseIndex.map { $0 + 1 } ?? entries.count).map(\.point) }

    /// The disks that points depend on. A cycle writes to any other disk directly.
    var neededDisks: Set<String> {
        let older = entries.reduce(into: Set<String>()) { needed, entry in
            for name in entry.point.diskByteCounts.keys {
                if entry.maps[name]?.isComplete == true { needed.remove(name) } else { needed.insert(name) }
            }
        }
        return older.union(attachedDisks)
    }

    /// The pinned points that a guest's writes to the disks would invalidate.
    var uncopiedPinnedPoints: [StoredPoint] {
        entries.prefix(points.count).filter { $0.point.isPinned && !$0.isSelfContained }.map(\.point)
    }

    /// The newest entry that has a disk. A disk that was detached and attached again is absent from the entries in between.
    func lastIndex(with disk: String, before end: Int = .max) -> Int? {
        entries.prefix(end).lastIndex { $0.point.diskByteCounts[disk] != nil }
    }

    mutating func setBase(_ point: StoredPoint) {
        retireDisks(except: point)
        resumeToken = nil
        (base, attachedDisks) = (point.id, Set(point.diskByteCounts.keys))
    }

    /// Records that the VM now has only the disks of a point.
    mutating func retireDisks(except point: StoredPoint) {
        let replicated = entries.filter { !$0.point.isPinned }.flatMap(\.point.diskByteCounts.keys)
        let retired = attachedDisks.union(replicated).union(retiredDisks ?? []).subtracting(point.diskByteCounts.keys)
        retiredDisks = retired.isEmpty ? nil : retired
    }

    func index(of id: UUID?) throws -> Int {
        guard let index = points.firstIndex(where: { $0.id == id }) else { throw RecoveryPointError.noPoint(id) }
        return index
    }

    /// The maps to search for the blocks of a point, in sequence. Unless the last one is complete, the disk has the remaining blocks.
    func chain(from index: Int, disk: String) -> [BlockMap] {
        let maps = (entries[index...].map(\.maps) + (pending == .apply ? [staged] : [])).compactMap { $0[disk] }
        return maps.firstIndex(where: \.isComplete).map { Array(maps[...$0]) } ?? maps
    }
}

/// Maps the block numbers of a disk to journal slots. Each page is a slot with one reference for each of a range of blocks.
struct BlockMap: Codable, Sendable {
    var pages = PackedWords()
    /// Whether the map describes the entire disk. Absent blocks are then zero.
    var isComplete = false
    /// The progress of a full copy: the map has all nonzero blocks below this number.
    var copiedBlockCount: Int?

    var pageNumbers: [Int] { pages.words.indices.filter { pages[$0] != .absent } }
}

/// The location of a block in the journal: its CRC-32 in the upper half, and its slot number in the lower half.
typealias SlotReference = UInt64

extension SlotReference {
    // Slots 0 and 1 hold the headers, so their numbers are free for special values.
    static let absent: Self = 0
    static let zeroBlock: Self = 1

    init(slot: Int, content: [UInt8]) { self = content.checksum << 32 | UInt64(slot) }
    var slot: Int? { self > .zeroBlock ? Int(self & 0xffff_ffff) : nil }
}

/// An array of words that continues with zeros, and that is encoded as binary data.
struct PackedWords: Codable, Sendable {
    private(set) var words: [UInt64] = []

    init() {}
    init(from decoder: any Decoder) throws { words = [UInt8](try decoder.singleValueContainer().decode(Data.self)).words }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(Data([UInt8](words: words)))
    }

    subscript(index: Int) -> UInt64 {
        get { index < words.count ? words[index] : 0 }
        set {
            if index >= words.count { words += repeatElement(0, count: index + 1 - words.count) }
            words[index] = newValue
        }
    }

    subscript(bit bit: Int) -> Bool {
        get { self[bit / 64] & 1 << (bit % 64) != 0 }
        set { if newValue != self[bit: bit] { self[bit / 64] ^= 1 << (bit % 64) } }
    }

    /// The number of bits up to and including the last one that is set.
    var bitLength: Int { words.lastIndex { $0 != 0 }.map { ($0 + 1) * 64 - words[$0].leadingZeroBitCount } ?? 0 }

    mutating func removeTrailingZeros() { while words.last == 0 { words.removeLast() } }

    var setBitCount: Int { words.reduce(0) { $0 + $1.nonzeroBitCount } }
}
