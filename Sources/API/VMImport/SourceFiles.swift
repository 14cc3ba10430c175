public import Foundation

/// The files that an import may look at: where it reads the description of a machine, and finds the images beside it.
public protocol SourceFiles {
    /// nil where no file or block device is, or where it cannot be seen from here.
    func byteCount(of path: String) -> UInt64?
    /// Fewer bytes than asked for when the file ends.
    func read(_ path: String, at offset: UInt64, count: Int) throws(ImportProblem) -> Data
    /// Full paths of the files in a folder and in the folders in it; nil where there is no folder.
    func files(below folder: String) -> [String]?
    /// The same for all paths that lead to one file.
    func identity(of path: String) -> String
    /// What to do about the image of a disk that is not found: a sentence or two.
    ///
    /// - Parameters:
    ///   - path: Where its source says it is; nil where that is no path.
    ///   - description: Of the machine.
    func cure(for disk: String, at path: String?, beside description: String) -> String
}

extension SourceFiles {
    public func cure(for disk: String, at path: String?, beside description: String) -> String {
        "Copy it to the same directory as \(description), or specify its path: --disk \(disk)=PATH"
    }

    /// A file by its path, else by its name in the folder of the description: who moves a machine copies both to one place.
    func find(_ path: String, beside description: String) -> String? {
        if path.hasPrefix("/"), byteCount(of: path) != nil { return path }
        guard let name = path.split(separator: "/").last else { return nil }
        let neighbour = folderName(description) + "/" + name
        return byteCount(of: neighbour) == nil ? nil : neighbour
    }
}

/// A path without its last part.
func folderName(_ path: String) -> String { path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "." }

/// The last part of a path.
func fileName(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

/// The last part of a path without its ending: `web` of `/srv/web.vhdx`.
func baseName(_ path: String) -> String {
    let name = fileName(path)
    let end = name.lastIndex(of: ".") ?? name.endIndex
    return end > name.startIndex ? String(name[..<end]) : name
}
