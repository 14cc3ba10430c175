import Foundation
import Synchronization

/// A raw disk image that is written: a sparse file, so what the disk has not used takes no room.
///
/// Until ``complete()`` it has ``ending`` behind its name, so that a half is not taken for the whole.
public final class NewImageFile: ImageBytes {
    /// Of the names of files that are not whole.
    public static let ending = ".incomplete"

    public let path: String
    public let byteCount: UInt64
    public let blockByteCount = 512
    private let descriptor: FileDescriptorOwner
    private let calls: FileCalls
    private let isComplete = Mutex(false)

    private init(path: String, byteCount: UInt64, _ descriptor: FileDescriptorOwner, _ calls: FileCalls) {
        self.path = path
        self.byteCount = byteCount
        self.descriptor = descriptor
        self.calls = calls
    }

    /// Makes the file, which only root may read: it has all that its guest wrote. What is left of one that was never completed goes.
    ///
    /// - Parameter path: As it is called when it is whole.
    /// - Throws: Also when there is a file of that name, or somebody else writes it.
    public static func make(path: String, byteCount: UInt64, calls: FileCalls) async throws -> NewImageFile {
        let descriptor = try await calls.run { () throws in
            guard access(path, F_OK) != 0 else { throw ImageProblem(path, "cannot be created: File exists.") }
            try removeRemains(of: path)
            let opened = open(path + ending, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            guard opened >= 0 else { throw ImageProblem(path, "cannot be created: \(FileBytes.systemMessage()).") }
            let descriptor = FileDescriptorOwner(opened)
            // Shows others that it is in use; a server without locks does as well.
            _ = flock(opened, LOCK_EX | LOCK_NB)
            guard ftruncate(opened, off_t(clamping: byteCount)) == 0 else {
                throw ImageProblem(path, "cannot be created: \(FileBytes.systemMessage()).")
            }
            return descriptor
        }
        return NewImageFile(path: path, byteCount: byteCount, descriptor, calls)
    }

    /// Removes what was written under a name that is still incomplete. Blocks.
    ///
    /// - Throws: When somebody writes it now.
    public static func removeRemains(of path: String) throws(ImageProblem) {
        let opened = open(path + ending, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard opened >= 0 else {
            guard errno == ENOENT else { throw ImageProblem(path + ending, "cannot be removed: \(FileBytes.systemMessage()).") }
            return
        }
        let descriptor = FileDescriptorOwner(opened)
        guard flock(descriptor.number, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            throw ImageProblem(path + ending, "is being written by another process. Wait, or choose another directory.")
        }
        guard unlink(path + ending) == 0 else { throw ImageProblem(path + ending, "cannot be removed: \(FileBytes.systemMessage()).") }
    }

    private func write(_ body: @escaping @Sendable (Int32) -> Bool) async throws {
        try await calls.run { [path, descriptor] in
            guard body(descriptor.number) else { throw ImageProblem(path, "cannot be written: \(FileBytes.systemMessage()).") }
        }
    }

    public func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        try await calls.run { [path, descriptor] in
            var bytes = [UInt8](repeating: 0, count: count)
            guard pread(descriptor.number, &bytes, count, off_t(clamping: offset)) >= 0 else {
                throw ImageProblem(path, "cannot be read: \(FileBytes.systemMessage()).")
            }
            return bytes
        }
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        // The file has holes where nothing was written.
        if bytes.isAllZero { return try await zero(at: offset, count: UInt64(bytes.count)) }
        try await write { file in
            var done = 0
            while done < bytes.count {
                let count = bytes.withUnsafeBytes { buffer in
                    pwrite(file, buffer.baseAddress.map { $0 + done }, bytes.count - done, off_t(clamping: offset) + off_t(done))
                }
                if count < 0, errno == EINTR { continue }
                guard count > 0 else { return false }
                done += count
            }
            return true
        }
    }

    public func zero(at offset: UInt64, count: UInt64) async throws {
        try await write { file in
            let end = off_t(clamping: offset + count)
            var place = off_t(clamping: offset)
            while place < end {
                // Where nothing was written there is a hole already. ENXIO: so it is up to the end (lseek(2)).
                let data = lseek(file, place, FileBytes.seekData)
                guard data >= 0, data < end else { return data >= 0 || errno == ENXIO }
                let zeros = [UInt8](repeating: 0, count: Int(min(end - data, 1 << 20)))
                guard pwrite(file, zeros, zeros.count, data) == zeros.count else { return false }
                place = data + off_t(zeros.count)
            }
            return true
        }
    }

    /// Nothing: ``settle()`` makes it durable. QEMU asks for this in its main loop when it closes the file, and the guest would stand still until the disk or the
    /// server has taken all that was written.
    public func synchronize() async throws {}

    /// All that was written is durable.
    public func settle() async throws {
        // Gigabytes may wait in the host's memory for a slow server.
        try await calls.run(within: .seconds(1_800)) { [path, descriptor] in
            guard fsync(descriptor.number) == 0 else { throw ImageProblem(path, "cannot be written: \(FileBytes.systemMessage()).") }
        }
    }

    /// Gives it its name, once it is settled.
    public func complete() async throws {
        try await calls.run { [path] in
            guard access(path, F_OK) != 0 else { throw ImageProblem(path, "cannot be created: File exists.") }
            guard rename(path + Self.ending, path) == 0 else {
                throw ImageProblem(path, "cannot be created: \(FileBytes.systemMessage()).")
            }
        }
        isComplete.withLock { $0 = true }
    }

    /// Removes it.
    public func discard() async throws {
        let name = isComplete.withLock { $0 } ? path : path + Self.ending
        try await calls.run {
            guard unlink(name) == 0 || errno == ENOENT else { throw ImageProblem(name, "cannot be removed: \(FileBytes.systemMessage()).") }
        }
    }
}
