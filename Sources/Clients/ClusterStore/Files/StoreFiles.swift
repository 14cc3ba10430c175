import DurableFiles
import Foundation

/// The files of one store, and what may be done to them while no database is open.
///
/// Nothing here opens `cluster.sqlite` itself: closing any descriptor of it would drop the POSIX locks that SQLite holds in this process
/// (fcntl(2), "Record locks"; sqlite.org/howtocorrupt.html section 2.2).
struct StoreFiles: Sendable {
    let folder: String
    var database: String { folder + "/cluster.sqlite" }
    var log: String { database + "-wal" }
    var journal: String { database + "-journal" }
    var mark: String { database + ".mark" }
    var lock: String { database + ".lock" }
    private static let damagedPrefix = "cluster.sqlite.damaged-"

    /// Makes the folder, for root's eyes only: the configuration holds the cluster's private keys.
    func makeFolder() throws(StoreError) {
        if mkdir(folder, 0o700) == 0 {
            try sync(folder: (folder as NSString).deletingLastPathComponent)
        } else if errno != EEXIST {
            throw failure(folder)
        }
        // Explicitly: mkdir(2) applies the umask, and a folder that is there keeps what it has.
        guard chmod(folder, 0o700) == 0 else { throw failure(folder) }
    }

    /// Whether there is a database with something in it.
    /// - Throws: ``StoreError/foreign(path:what:)`` when the name is taken by anything but a regular file.
    func hasDatabase() throws(StoreError) -> Bool { try hasContent(database) }

    private func hasContent(_ path: String) throws(StoreError) -> Bool {
        var status = stat()
        guard lstat(path, &status) == 0 else {
            if errno == ENOENT { return false }
            throw failure(path)
        }
        guard status.st_mode & S_IFMT == S_IFREG else { throw .foreign(path: path, what: "it is not a regular file") }
        return status.st_size > 0
    }

    /// Whether there once was a database: its mark is written, or a damaged one was put aside. An empty mark is of a first opening that
    /// was cut short.
    func hasTraces() throws(StoreError) -> Bool {
        if try hasContent(mark) { return true }
        do {
            return try FileManager.default.contentsOfDirectory(atPath: folder).contains { $0.hasPrefix(Self.damagedPrefix) }
        } catch { throw .inputOutput(path: folder, reason: "\(error)") }
    }

    /// An empty file for SQLite to fill, with its mode from the first moment; SQLite gives its log the same.
    func makeDatabaseFile() throws(StoreError) {
        let file = open(database, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw failure(database) }
        close(file)
        try restrictMode()
        try sync(folder: folder)
    }

    func restrictMode() throws(StoreError) {
        guard chmod(database, 0o600) == 0 else { throw failure(database) }
    }

    /// Writes SQLite's log once more, byte for byte, and syncs it. It needs no room.
    ///
    /// A sync that failed is final to Linux: the pages count as written, they read as if they were, and the next sync succeeds without them
    /// (fsync(2)). SQLite reads its log up to the first gap, so whoever adds to such a log loses all of that with the next power cut.
    func renewLog() throws(StoreError) {
        // Also where the disk says that it is full: it had room for what it was given before.
        func refusal() -> StoreError { .inputOutput(path: log, reason: String(cString: strerror(errno))) }
        let file = open(log, O_RDWR | O_NOFOLLOW | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT { return }
            throw refusal()
        }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: Self.stepByteCount)
        var offset: off_t = 0
        while true {
            let count = pread(file, &bytes, bytes.count, offset)
            if count == 0 { break }
            guard count > 0, pwrite(file, bytes, count, offset) == count else { throw refusal() }
            offset += off_t(count)
        }
        guard fsync(file) == 0 else { throw refusal() }
    }

    /// In steps: what one call writes Linux may keep as one large folio, and then each page SQLite writes takes twice as long.
    private static let stepByteCount = 64 << 10

    /// Fills SQLite's log with zeros up to a size, behind what is in it. SQLite reads them as its end.
    ///
    /// A sync takes half of the time where blocks were written before: the file system has nothing of its own to write then (ext4, three
    /// stores on one disk, 12 KB each: 0.23 ms until the second is synced, in the place of 0.47). It is also room for some hundred changes on a
    /// disk that became full since. Where there is none the log stays as it is.
    func fillLog(upTo byteCount: Int) throws(StoreError) {
        let file = open(log, O_WRONLY | O_NOFOLLOW | O_CLOEXEC)
        guard file >= 0 else { throw failure(log) }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { throw failure(log) }
        let present = Int(status.st_size)
        guard present < byteCount else { return }
        let zeros = [UInt8](repeating: 0, count: Self.stepByteCount)
        let isFilled = stride(from: present, to: byteCount, by: zeros.count).allSatisfy { offset in
            let count = min(zeros.count, byteCount - offset)
            return pwrite(file, zeros, count, off_t(offset)) == count
        }
        guard isFilled, fsync(file) == 0 else {
            // Half of it would only take room from the changes.
            guard ftruncate(file, off_t(present)) == 0 else { throw failure(log) }
            return
        }
    }

    /// Renames the database and what belongs to it, as far as there is anything in it.
    ///
    /// The database goes first. Were its log first, a crash in between would leave a database that looks whole and lacks what only the
    /// log had; a log without a database is never read.
    ///
    /// - Returns: The new path of the database, or of its log when only that was there; nil when there was nothing.
    func putAside() throws(StoreError) -> String? {
        let formatter = ISO8601DateFormatter()
        formatter.formatOptions = [.withYear, .withMonth, .withDay, .withTime, .withTimeZone]
        let stem = folder + "/" + Self.damagedPrefix + formatter.string(from: Date())
        var target = stem
        var number = 1
        while ["", "-wal", "-journal"].contains(where: { access(target + $0, F_OK) == 0 }) {
            number += 1
            target = "\(stem)-\(number)"
        }
        var moved: String?
        for (source, suffix) in [(database, ""), (log, "-wal"), (journal, "-journal")] where try hasContent(source) {
            if rename(source, target + suffix) == 0 {
                moved = moved ?? target + suffix
            } else if errno != ENOENT {
                throw failure(source)
            }
        }
        try sync(folder: folder)
        return moved
    }

    /// A name is durable only when the folder that holds it is.
    func sync(folder: String) throws(StoreError) {
        do throws(FileFailure) { try DurableFile.synchronize(folder: folder.isEmpty ? "." : folder) } catch {
            throw failure(folder, code: error.code)
        }
    }

    /// The space that is available without privileges; zero if it is unknown.
    var freeBytes: UInt64 { (try? FileSystemSpace(at: folder))?.availableBytes ?? 0 }

    /// What the kernel said (errno) as an error about a path.
    func failure(_ path: String, code: Int32 = errno) -> StoreError {
        if code == ENOSPC || code == EDQUOT { return .full(path: path, freeBytes: freeBytes) }
        return .inputOutput(path: path, reason: String(cString: strerror(code)))
    }
}

/// Keeps every other process away, and every other store in this one, until it is released.
///
/// flock(2) on a file of its own: it also covers the moments when no database is open, as while a damaged one is put aside.
final class StoreLock: Sendable {
    private let file: Int32

    init(_ files: StoreFiles) throws(StoreError) {
        let opened = open(files.lock, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw files.failure(files.lock) }
        while flock(opened, LOCK_EX | LOCK_NB) != 0 {
            if errno == EINTR { continue }
            let error: StoreError = errno == EWOULDBLOCK ? .inUse(path: files.database) : files.failure(files.lock)
            close(opened)
            throw error
        }
        file = opened
    }

    deinit { close(file) }
}
