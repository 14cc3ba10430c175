import Foundation

/// Reads the files that a command line names. `-` stands for standard input.
enum InputFile {
    /// Reads at most `limit` bytes, so that a device or a huge file does not fill the memory.
    static func read(_ path: String, limit: Int) throws -> Data {
        let handle = path == "-" ? FileHandle.standardInput : try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
        var data = Data()
        while data.count < limit, let more = try handle.read(upToCount: min(limit - data.count, 1 << 20)), !more.isEmpty { data += more }
        return data
    }

    /// Like ``read(_:limit:)``, with an error that names the file.
    static func contents(of path: String, upTo limit: Int) throws -> Data {
        do { return try read(path, limit: limit) } catch { throw unreadable(path, error) }
    }

    static func unreadable(_ path: String, _ error: any Error) -> CommandFailure {
        CommandFailure(message: "\(path) cannot be read: \(reason(error))")
    }

    /// The cause of a file error, as the end of a sentence.
    static func reason(_ error: any Error) -> String {
        switch (error as? CocoaError)?.code {
        case .fileReadNoSuchFile?, .fileNoSuchFile?: "there is no such file."
        case .fileReadNoPermission?: "permission denied."
        default: error.localizedDescription
        }
    }

    static func isDirectory(_ path: String) -> Bool {
        var isDirectory: ObjCBool = false
        return path != "-" && FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory.boolValue
    }
}
