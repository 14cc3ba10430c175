public import Foundation

/// The files of this host, for an import.
public struct LocalFiles: SourceFiles {
    /// An export has a few dozen; somebody may have named the root of the file system.
    private static let maximumFiles = 1_000

    public init() {}

    public func byteCount(of path: String) -> UInt64? {
        // Not stat(2): which module it comes from depends on how the program is linked (Swift 6.3).
        let target = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        guard let facts = try? FileManager.default.attributesOfItem(atPath: target) else { return nil }
        switch facts[.type] as? FileAttributeType {
        case .typeRegular: return (facts[.size] as? Int).map { UInt64($0) }
        case .typeBlockSpecial: return (try? FileHandle(forReadingFrom: URL(fileURLWithPath: path)).seekToEnd()) ?? 0
        default: return nil
        }
    }

    public func read(_ path: String, at offset: UInt64, count: Int) throws(ImportProblem) -> Data {
        // What a damaged image names may lie further away than any file reaches.
        guard offset < Int64.max else { return Data() }
        do {
            let handle = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
            defer { try? handle.close() }
            try handle.seek(toOffset: offset)
            return try handle.read(upToCount: count) ?? Data()
        } catch {
            let isDenied = (error as? CocoaError)?.code == .fileReadNoPermission
            throw ImportProblem(path, "cannot be read: \(isDenied ? "permission denied." : error.localizedDescription)")
        }
    }

    public func identity(of path: String) -> String {
        let target = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        let facts = try? FileManager.default.attributesOfItem(atPath: target)
        guard let facts, let volume = facts[.systemNumber], let number = facts[.systemFileNumber] else { return target }
        return "\(volume):\(number)"
    }

    public func files(below folder: String) -> [String]? {
        var isFolder: ObjCBool = false
        guard FileManager.default.fileExists(atPath: folder, isDirectory: &isFolder), isFolder.boolValue else { return nil }
        var found: [String] = []
        // The enumerator lists nothing if the last component of its path is a symbolic link.
        let names = FileManager.default.enumerator(atPath: folder + "/.")
        while found.count < Self.maximumFiles, let name = names?.nextObject() as? String {
            if byteCount(of: folder + "/" + name) != nil { found.append(folder + "/" + name) }
        }
        return found
    }
}
