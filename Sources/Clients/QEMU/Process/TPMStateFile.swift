/// The file in which `swtpm` stores its state: a header with 15 entries, each the offset, length and allocated size of one blob.
///
/// Only the permanent state has to last. `swtpm` also stores its volatile state for a moment whenever QEMU saves the device, and leaves
/// those bytes behind. Two files with the same state are therefore not identical.
public struct TPMStateFile: Sendable {
    static let headerByteCount = 192
    /// The position of the header's entry for the volatile state.
    static let volatileEntry = 24..<36
    /// "swtpmlin" as a little-endian number, version 1, padding, and the size of the header.
    private static let signature = Array("swtpmlin".utf8.reversed()) + [1, 0, UInt8(headerByteCount), 0]
    /// A multiple of the block size of every volume.
    private static let alignment = 4_096

    private let bytes: [UInt8]
    /// The position of each entry's blob; nil for an unused entry.
    private let blobs: [Range<Int>?]

    /// Parses a file, or its first bytes. Fails if the format is unknown or a blob is not within `bytes`.
    public init?(_ bytes: [UInt8]) {
        guard bytes.count >= Self.headerByteCount, bytes.starts(with: Self.signature) else { return nil }
        func number(at offset: Int) -> Int { bytes[offset..<offset + 4].reversed().reduce(0) { $0 << 8 | Int($1) } }
        blobs = stride(from: Self.signature.count, to: Self.headerByteCount, by: 12).map { entry in
            let offset = number(at: entry)
            return offset == 0 ? nil : offset..<offset + number(at: entry + 4)
        }
        guard blobs.compactMap(\.self).allSatisfy({ $0.lowerBound >= Self.headerByteCount && $0.upperBound <= bytes.count }) else {
            return nil
        }
        self.bytes = bytes
    }

    /// The blocks at the start of the file that contain the header and all blobs.
    public var usedBlocks: [UInt8] {
        let end = blobs.compactMap { $0?.upperBound }.max() ?? Self.headerByteCount
        return Array(bytes.prefix((end + Self.alignment - 1) / Self.alignment * Self.alignment))
    }

    /// Whether both files have the same blobs at the same positions, so that a running `swtpm` can continue on either.
    public func hasSameState(as other: TPMStateFile) -> Bool {
        blobs == other.blobs && blobs.compactMap(\.self).allSatisfy { bytes[$0] == other.bytes[$0] }
    }

    /// Whether a header lists a volatile state.
    static func hasVolatileState(header: [UInt8]) -> Bool {
        header.count >= headerByteCount && header.starts(with: signature) && header[volatileEntry].contains { $0 != 0 }
    }
}
