import Foundation
import VMDefinitions

/// An OVA: an OVF package in one tar archive. Its files stay where they are; they are found as if the archive were a folder, which is also
/// how a node reads them out of it.
struct OVAArchive: SourceFiles {
    private static let block: UInt64 = 512
    private static let maximumMembers = 1_000

    private let path: String
    private let outside: any SourceFiles
    /// The place of each file's content, by its full path.
    private var members: [(path: String, run: Range<UInt64>)] = []

    /// - Throws: When a part of it is missing.
    init(at path: String, _ byteCount: UInt64, in files: any SourceFiles) throws(ImportProblem) {
        (self.path, outside) = (path, files)
        members = try Self.members(of: path, byteCount, in: files).map { member in
            (path + "/" + (member.name.hasPrefix("./") ? String(member.name.dropFirst(2)) : member.name), member.run)
        }
    }

    /// The path of the description in it.
    func description() throws(ImportProblem) -> String {
        guard let found = members.first(where: { $0.path.lowercased().hasSuffix(".ovf") }) else {
            throw ImportProblem(path, "is an archive that contains no OVF descriptor (.ovf). Unpack it: tar -xf \(shellWord(path))")
        }
        return found.path
    }

    func byteCount(of path: String) -> UInt64? {
        members.first { $0.path == path }.map { UInt64($0.run.count) } ?? outside.byteCount(of: path)
    }
    func read(_ path: String, at offset: UInt64, count: Int) throws(ImportProblem) -> Data {
        guard let run = members.first(where: { $0.path == path })?.run else { return try outside.read(path, at: offset, count: count) }
        guard offset < run.count else { return Data() }
        return try outside.read(self.path, at: run.lowerBound + offset, count: min(count, run.count - Int(offset)))
    }
    func files(below folder: String) -> [String]? { folder == path ? members.map(\.path) : outside.files(below: folder) }
    func identity(of path: String) -> String { path.hasPrefix(self.path + "/") ? path : outside.identity(of: path) }

    /// The files in a tar archive (POSIX.1-2017, pax), with the place of their content.
    private static func members(
        of path: String, _ byteCount: UInt64, in files: any SourceFiles
    ) throws(ImportProblem) -> [(name: String, run: Range<UInt64>)] {
        var members: [(name: String, run: Range<UInt64>)] = []
        var offset: UInt64 = 0
        var longName: String?
        while offset + block <= byteCount, members.count < maximumMembers {
            let header = [UInt8](try files.read(path, at: offset, count: Int(block)))
            guard header.count == Int(block), header[257..<262].elementsEqual("ustar".utf8) else { break }
            let start = offset + block
            guard let size = size(header[124..<136]), size <= byteCount - start else {
                throw ImportProblem(
                    path, "is not complete: \(quoted(longName ?? text(header[0..<100]))) is truncated. Copy or download it again.")
            }
            switch header[156] {
            // A long name comes as a member of its own before the one that it is for, in GNU's form or in that of pax.
            case UInt8(ascii: "L"), UInt8(ascii: "x"):
                let content = [UInt8](try files.read(path, at: start, count: Int(min(size, 64 << 10))))
                longName =
                    header[156] == UInt8(ascii: "L")
                    ? text(content[...]) : text(content[...]).firstMatch(of: /[0-9]+ path=([^\n]+)\n/).map { String($0.1) }
            case 0, UInt8(ascii: "0"):
                members.append((longName ?? text(header[0..<100]), start..<start + size))
                longName = nil
            default: longName = nil
            }
            offset = start + (size + block - 1) / block * block
        }
        return members
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self) }

    /// Octal, or for 8 GiB and more binary behind a set bit (GNU).
    private static func size(_ field: ArraySlice<UInt8>) -> UInt64? {
        if field.first == 0x80 { return field.suffix(8).reduce(0) { $0 << 8 | UInt64($1) } }
        return UInt64(text(field).trimmingCharacters(in: .whitespaces), radix: 8)
    }
}
