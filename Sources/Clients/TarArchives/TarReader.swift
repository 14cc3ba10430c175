/// Lists the files in a tar archive (POSIX.1-2017 with pax and GNU extensions), such as an OVA.
///
/// The reader performs no I/O, so that synchronous and asynchronous callers share it:
///
///     while let range = reader.nextRange { try reader.consume(archive.read(range)) }
public struct TarReader: Sendable {
    /// A regular file. Its content is contiguous, so it can be read without unpacking the archive.
    public struct Member: Hashable, Sendable {
        /// The path in the archive.
        public var name: String
        /// The position of the content in the archive.
        public var run: Range<UInt64>
    }

    /// Why an archive cannot be listed.
    public enum Problem: Error, Hashable {
        /// The header at this offset is invalid, or the content of its member is truncated.
        case damaged(offset: UInt64, name: String)
        /// The archive has more than ``TarReader/maximumMembers`` files.
        case tooManyMembers
    }

    /// The largest number of files that the reader lists.
    public static let maximumMembers = 1_000
    private static let block: UInt64 = 512
    private static let maximumExtensionBytes: UInt64 = 64 << 10
    private static let paxHeader = UInt8(ascii: "x")
    private static let gnuLongName = UInt8(ascii: "L")

    /// The files that were found so far.
    public private(set) var members: [Member] = []
    /// The bytes to pass to ``consume(_:)``; nil at the end of the archive.
    public private(set) var nextRange: Range<UInt64>?
    /// Whether the data starts with a tar header.
    public private(set) var isArchive = false

    private let byteCount: UInt64
    /// The type of the extension header whose content is in ``nextRange``.
    private var extensionType: UInt8?
    /// The values from extension headers, which apply to the next member.
    private var overrides: (name: String?, size: UInt64?)

    /// Creates a reader for an archive of this size.
    public init(byteCount: UInt64) {
        self.byteCount = byteCount
        expectHeader(after: 0)
    }

    /// Parses the bytes of ``nextRange``. A short read ends the archive.
    public mutating func consume(_ bytes: [UInt8]) throws(Problem) {
        guard let range = nextRange else { return }
        nextRange = nil
        guard bytes.count == range.count else { return }
        guard let type = extensionType else { return try consumeHeader(bytes, at: range.lowerBound) }
        if type == Self.gnuLongName { overrides.name = Self.text(bytes[...]) } else { consumePaxRecords(bytes) }
        extensionType = nil
        expectHeader(after: range.upperBound)
    }

    private mutating func consumeHeader(_ header: [UInt8], at offset: UInt64) throws(Problem) {
        guard header[257..<262].elementsEqual("ustar".utf8) else { return }
        isArchive = true
        // GNU's format stores other fields in the place of the prefix.
        let prefix = header[345] == 0 || header[262] != 0 ? "" : Self.text(header[345..<500]) + "/"
        let name = overrides.name ?? prefix + Self.text(header[0..<100])
        let type = header[156]
        let isExtension = type == Self.paxHeader || type == Self.gnuLongName
        guard let ownSize = Self.number(header[124..<136]) else { throw .damaged(offset: offset, name: name) }
        let size = isExtension ? ownSize : overrides.size ?? ownSize
        let start = offset + Self.block
        guard size <= byteCount - start, !isExtension || size <= Self.maximumExtensionBytes else {
            throw .damaged(offset: offset, name: name)
        }
        if isExtension {
            (extensionType, nextRange) = (type, start..<start + size)
            return
        }
        if type == 0 || type == UInt8(ascii: "0") {
            guard members.count < Self.maximumMembers else { throw .tooManyMembers }
            members.append(Member(name: name, run: start..<start + size))
        }
        overrides = (nil, nil)
        expectHeader(after: start + size)
    }

    /// A record is a line of the form `LENGTH KEY=VALUE`.
    private mutating func consumePaxRecords(_ content: [UInt8]) {
        overrides.size = nil
        for line in content.split(separator: UInt8(ascii: "\n")) {
            let parts = String(decoding: line, as: UTF8.self).split(separator: " ", maxSplits: 1)
            guard parts.count == 2 else { continue }
            if parts[1].hasPrefix("path=") { overrides.name = String(parts[1].dropFirst(5)) }
            if parts[1].hasPrefix("size=") { overrides.size = UInt64(parts[1].dropFirst(5)) }
        }
    }

    private mutating func expectHeader(after end: UInt64) {
        let offset = (end + Self.block - 1) / Self.block * Self.block
        nextRange = offset + Self.block <= byteCount ? offset..<offset + Self.block : nil
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }

    /// Parses an octal number, or GNU's binary form for 8 GiB and more, which has the highest bit set.
    private static func number(_ field: ArraySlice<UInt8>) -> UInt64? {
        if let first = field.first, first & 0x80 != 0 {
            guard field.dropFirst().prefix(3).allSatisfy({ $0 == 0 }) else { return nil }
            return field.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        }
        return UInt64(text(field).split(separator: " ").first ?? "0", radix: 8)
    }
}
