import DurableFiles
import Glibc

/// What changes when a file is replaced or written to.
public struct FileStamp: Hashable, Sendable {
    var number: UInt64
    var byteCount: Int64
    var seconds: Int64
    var nanoseconds: Int64
}

/// Single steps with files, each of which is done or throws.
enum FileStep {
    /// - Returns: nil when there is no such file.
    static func read(_ path: String, limit: Int) throws(CorosyncFileError) -> [UInt8]? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT { return nil }
            throw .file(path: path, operation: "open", errno: errno)
        }
        defer { close(file) }
        guard let bytes = DurableFile.read(file, limit: limit) else { throw .file(path: path, operation: "read", errno: errno) }
        guard bytes.count <= limit else { throw .file(path: path, operation: "read (more than \(limit) bytes)", errno: EFBIG) }
        return bytes
    }

    /// - Returns: nil when there is no such file.
    static func stamp(_ path: String) throws(CorosyncFileError) -> FileStamp? {
        var status = stat()
        guard stat(path, &status) == 0 else {
            if errno == ENOENT { return nil }
            throw .file(path: path, operation: "stat", errno: errno)
        }
        return FileStamp(
            number: UInt64(status.st_ino), byteCount: Int64(status.st_size), seconds: Int64(status.st_mtim.tv_sec),
            nanoseconds: Int64(status.st_mtim.tv_nsec))
    }

    static func replace(_ path: String, with bytes: [UInt8], mode: mode_t) throws(CorosyncFileError) {
        do throws(FileFailure) { try DurableFile.replace(path, with: bytes, mode: mode) } catch { throw CorosyncFileError(error) }
    }

    static func remove(_ path: String) throws(CorosyncFileError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw .file(path: path, operation: "unlink", errno: errno) }
    }

    /// Gives a file a second name, unless something has that name already.
    static func keep(_ path: String, as other: String) throws(CorosyncFileError) {
        guard link(path, other) == 0 || errno == EEXIST else { throw .file(path: other, operation: "link", errno: errno) }
    }

    static func synchronize(folder: String) throws(CorosyncFileError) {
        do throws(FileFailure) { try DurableFile.synchronize(folder: folder) } catch { throw CorosyncFileError(error) }
    }
}

extension CorosyncFileError {
    init(_ failure: FileFailure) { self = .file(path: failure.path, operation: failure.step.rawValue, errno: failure.code) }
}
