import Foundation

/// A file of a backup that holds a part of a disk. It never crosses a multiple of ``PieceLayout/pieceByteCount``.
struct Piece: Hashable, Sendable {
    var range: Range<UInt64>
    /// The modification time. restic reads the file unless the parent backup has it with the same time.
    var time: PieceTime
    /// The hash of the content.
    var digest: PieceTime

    var number: Int { PieceLayout.number(at: range.lowerBound) }
    var isZero: Bool { digest == .zeros }
}

/// The pieces of a disk in a stored backup, in ascending order.
///
/// `DISK.table` has rows of four big-endian 64-bit numbers. The first row has the version, 1 for the sparse layout or 0 for the dense one,
/// the disk size and the number of pieces. Each further row has the offset, length, time and digest of a piece.
///
/// Older backups have only `DISK.times`, with one number for each piece that is both its time and its digest.
struct PieceTable: RandomAccessCollection, Sendable {
    static let version: UInt64 = 1
    static let rowWords = 4

    let isSparse: Bool
    let byteCount: UInt64
    /// Whether it comes from `DISK.times`, which does not state the length of the last piece.
    let isLegacy: Bool
    let startIndex = 0
    let endIndex: Int
    private let words: [UInt64]

    /// Returns nil for a malformed file or an unknown version.
    init?(table data: Data) {
        let words = Self.words(in: data)
        guard words.count >= Self.rowWords, words[0] == Self.version, words[1] <= 1, words[2] < 1 << 60,
            words[3] == words.count / Self.rowWords - 1
        else { return nil }
        var previous = -1
        for row in 1..<words.count / Self.rowWords {
            let (offset, length) = (words[row * Self.rowWords], words[row * Self.rowWords + 1])
            let number = PieceLayout.number(at: offset)
            guard number > previous, offset < words[2], length > 0,
                length <= PieceLayout.range(ofPiece: number, in: words[2]).upperBound - offset
            else { return nil }
            previous = number
        }
        self.words = words
        (isSparse, byteCount, isLegacy, endIndex) = (words[1] == 1, words[2], false, Int(words[3]))
    }

    /// - Parameter expectedByteCount: The size of the disk, if it matches the number of pieces.
    init(times data: Data, expectedByteCount: UInt64) {
        words = Self.words(in: data)
        (isSparse, isLegacy, endIndex) = (false, true, words.count)
        let matches = PieceLayout.pieceCount(of: expectedByteCount) == words.count
        byteCount = matches ? expectedByteCount : UInt64(words.count * PieceLayout.pieceByteCount)
    }

    subscript(index: Int) -> Piece {
        if isLegacy {
            let time = PieceTime(sinceEpoch: words[index])
            return Piece(range: PieceLayout.range(ofPiece: index, in: byteCount), time: time, digest: time)
        }
        let row = (index + 1) * Self.rowWords
        return Piece(
            range: words[row]..<words[row] + words[row + 1], time: PieceTime(sinceEpoch: words[row + 2]),
            digest: PieceTime(sinceEpoch: words[row + 3]))
    }

    func piece(number: Int) -> Piece? {
        let index = isSparse ? binarySearch(self) { $0.number >= number } : number
        return index < endIndex && self[index].number == number ? self[index] : nil
    }

    private static func words(in data: Data) -> [UInt64] {
        data.withUnsafeBytes { bytes in
            (0..<bytes.count / 8).map { UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: $0 * 8, as: UInt64.self)) }
        }
    }
}

/// Returns the index of the first element that matches, or the end index. All later elements must match too.
func binarySearch<Elements: RandomAccessCollection>(_ elements: Elements, matches: (Elements.Element) -> Bool) -> Int
where Elements.Index == Int {
    var (low, high) = (elements.startIndex, elements.endIndex)
    while low < high {
        let middle = (low + high) / 2
        if matches(elements[middle]) { high = middle } else { low = middle + 1 }
    }
    return low
}
