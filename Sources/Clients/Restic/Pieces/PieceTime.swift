import Crypto

/// A modification time as restic sees it, or a 63-bit hash in the same format. A comparison of hashes misses one in 8 * 10^18 changes.
struct PieceTime: Hashable, Sendable {
    /// Nanoseconds since 1970.
    var sinceEpoch: UInt64

    /// The time of directories and of new pieces.
    static let fixed = PieceTime(number: 0)
    /// The hash of a whole piece of zeros.
    static let zeros = [UInt8](repeating: 0, count: PieceLayout.pieceByteCount).withUnsafeBytes { PieceTime(of: $0) }

    init(sinceEpoch: UInt64) { self.sinceEpoch = sinceEpoch }

    /// Maps a number to the years 2001 to 2261, because Go counts nanoseconds since 1970 in 63 bits.
    init(number: UInt64) { sinceEpoch = 1_000_000_000_000_000_000 + number % 8_200_000_000_000_000_000 }

    init(_ hash: SHA256) { self.init(number: hash.finalize().prefix(8).reduce(0 as UInt64) { $0 << 8 | UInt64($1) }) }

    init(of content: UnsafeRawBufferPointer) {
        var hash = SHA256()
        hash.update(bufferPointer: content)
        self.init(hash)
    }

    var seconds: UInt64 { sinceEpoch / 1_000_000_000 }
    var nanoseconds: UInt32 { UInt32(sinceEpoch % 1_000_000_000) }
    /// One second later, which makes restic read the piece.
    var next: PieceTime { PieceTime(number: sinceEpoch &- Self.fixed.sinceEpoch &+ 1_000_000_000) }
}

/// The stored format of a disk: files of up to 4 MiB that are named after their offset, in one directory for each GiB.
///
/// The dense layout, `DISK/0000/0000000000000000`, has every piece in full, so `tar -xO` joins them. The sparse layout omits unallocated
/// ranges. Its directory is `DISK.sparse`, so that this command fails instead of producing a wrong image.
enum PieceLayout {
    static let pieceByteCount = 4 << 20
    static let piecesInFolder = 256
    /// The alignment of sparse pieces, and the cluster size of thin disks.
    static let clusterByteCount: UInt64 = 64 << 10

    static func pieceCount(of byteCount: UInt64) -> Int { Int((byteCount + UInt64(pieceByteCount) - 1) / UInt64(pieceByteCount)) }
    static func number(at offset: UInt64) -> Int { Int(offset / UInt64(pieceByteCount)) }
    static func range(ofPiece number: Int, in byteCount: UInt64) -> Range<UInt64> {
        UInt64(number * pieceByteCount)..<min(UInt64((number + 1) * pieceByteCount), byteCount)
    }

    /// Whether the empty part of a disk is larger than both its data and 8 GiB.
    static func isMostlyEmpty(_ byteCount: UInt64, stored: UInt64) -> Bool { byteCount > stored + max(stored, 8 << 30) }

    static func directory(of disk: String, isSparse: Bool) -> String { isSparse ? disk + ".sparse" : disk }
    static func folder(_ number: Int) -> String { hexadecimal(UInt64(number), digits: 4) }
    static func name(at offset: UInt64) -> String { hexadecimal(offset, digits: 16) }
    static func path(at offset: UInt64) -> String { folder(number(at: offset) / piecesInFolder) + "/" + name(at: offset) }

    private static func hexadecimal(_ number: UInt64, digits: Int) -> String {
        let text = String(number, radix: 16)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
