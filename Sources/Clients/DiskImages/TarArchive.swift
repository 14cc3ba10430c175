/// The files in a tar archive (POSIX.1-2017, pax), which an OVA is. Nothing is unpacked: each lies in one piece.
enum TarArchive {
    struct Member: Hashable, Sendable {
        var name: String
        /// In the archive.
        var run: Range<UInt64>
    }
    private static let mostMembers = 1_000
    private static let block: UInt64 = 512

    /// - Returns: Nil when it is no archive.
    static func members(of archive: FileBytes) async throws(ImageProblem) -> [Member]? {
        var members: [Member] = []
        var offset: UInt64 = 0
        var (nextName, nextSize): (String?, UInt64?) = (nil, nil)
        while offset + block <= archive.fileByteCount {
            let header = try await archive.read(at: offset, count: Int(block))
            guard header[257..<262].elementsEqual("ustar".utf8) else {
                if offset == 0 { return nil }
                break
            }
            guard let ownSize = number(header[124..<136]) else { throw broken(archive, offset) }
            let kind = header[156]
            let size = kind == UInt8(ascii: "x") || kind == UInt8(ascii: "L") ? ownSize : nextSize ?? ownSize
            let start = offset + block
            guard size <= archive.fileByteCount - start else { throw broken(archive, offset) }
            switch kind {
            // What comes before a member and tells more of it: pax, and GNU's long names.
            case UInt8(ascii: "x"), UInt8(ascii: "L"):
                guard size <= 64 << 10 else { throw broken(archive, offset) }
                let content = try await archive.read(at: start, count: Int(size))
                if kind == UInt8(ascii: "L") { nextName = text(content[...]) } else { (nextName, nextSize) = facts(content, nextName) }
            case 0, UInt8(ascii: "0"):
                let prefix = header[345..<500].first == 0 || header[262] != 0 ? "" : text(header[345..<500]) + "/"
                members.append(Member(name: nextName ?? prefix + text(header[0..<100]), run: start..<start + size))
                guard members.count <= mostMembers else {
                    throw ImageProblem(
                        archive.path, "is an archive with more than \(mostMembers) files. Unpack it, and specify the disk image.")
                }
                fallthrough
            default: (nextName, nextSize) = (nil, nil)
            }
            offset = start + (size + block - 1) / block * block
        }
        return members
    }

    private static func broken(_ archive: FileBytes, _ offset: UInt64) -> ImageProblem {
        ImageProblem(archive.path, "is an archive that is incomplete or damaged at byte \(offset). Copy it again.")
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }

    /// Octal, or in GNU's form for large ones binary behind a set bit.
    private static func number(_ field: ArraySlice<UInt8>) -> UInt64? {
        if let first = field.first, first & 0x80 != 0 {
            guard field.dropFirst().prefix(3).allSatisfy({ $0 == 0 }) else { return nil }
            return field.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        }
        let digits = text(field).split(separator: " ").first ?? "0"
        return UInt64(digits, radix: 8)
    }

    /// Lines of the form "LENGTH KEY=VALUE".
    private static func facts(_ content: [UInt8], _ name: String?) -> (name: String?, size: UInt64?) {
        var found: (name: String?, size: UInt64?) = (name, nil)
        for line in content.split(separator: UInt8(ascii: "\n")) {
            let parts = String(decoding: line, as: UTF8.self).split(separator: " ", maxSplits: 1)
            guard parts.count == 2, let equals = parts[1].firstIndex(of: "=") else { continue }
            let value = String(parts[1][parts[1].index(after: equals)...])
            switch parts[1][..<equals] {
            case "path": found.name = value
            case "size": found.size = UInt64(value)
            default: break
            }
        }
        return found
    }
}
