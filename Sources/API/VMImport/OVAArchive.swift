import Foundation
import TarArchives
import VMDefinitions

/// An OVA: an OVF package in one tar archive. Its files stay where they are; they are found as if the archive were a folder, which is also
/// how a node reads them out of it.
struct OVAArchive: SourceFiles {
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

    private static func members(
        of path: String, _ byteCount: UInt64, in files: any SourceFiles
    ) throws(ImportProblem) -> [TarReader.Member] {
        var reader = TarReader(byteCount: byteCount)
        while let range = reader.nextRange {
            let bytes = [UInt8](try files.read(path, at: range.lowerBound, count: range.count))
            do { try reader.consume(bytes) } catch {
                // The descriptor is the first file, so the VM can be read from an archive with too many files.
                guard case .damaged(_, let name) = error else { break }
                throw ImportProblem(path, "is not complete: \(quoted(name)) is truncated. Copy or download it again.")
            }
        }
        return reader.members
    }
}
