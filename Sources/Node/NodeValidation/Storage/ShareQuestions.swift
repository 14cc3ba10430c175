import ClusterModel
import Executors
import Foundation
import NodeStorage
import Synchronization

/// Where on a file share tests put their files: a folder of the run's own, removed at its end.
struct ShareFile: Hashable, Sendable, Codable {
    /// The mount point, from the root.
    var share: String
    /// Lower-case letters, digits and hyphens.
    var name: String

    /// - Returns: nil when share or name are none that tests may use.
    func path(run: UUID) -> (folder: String, file: String)? {
        guard share.hasPrefix("/"), !share.utf8.contains(0), name.wholeMatch(of: /[a-z0-9-]{1,64}/) != nil else { return nil }
        let folder = share + "/.apus-validation-\(run.uuidString.lowercased())"
        return (folder, folder + "/" + name)
    }

    fileprivate static let longest = 5_000
    /// So many are tried however long they take: without any there is nothing to judge.
    fileprivate static let fewest = 5

    func path(_ context: ProbeContext) throws -> String {
        guard let path = path(run: context.run) else { throw ProbeProblem("\"\(share)\" is not a mount point.") }
        return path.file
    }

    /// Creates the run's directory, after it has recorded that the directory must be removed.
    ///
    /// - Returns: The path of the file.
    func prepare(_ context: ProbeContext) async throws -> String {
        guard let path = path(run: context.run) else { throw ProbeProblem("\"\(share)\" is not a mount point.") }
        let traces = context.traces
        let recorded = await traces.all(ShareTrace.self).first { $0.run == context.run && $0.folder == path.folder }
        let trace = recorded ?? ShareTrace(id: UUID(), run: context.run, folder: path.folder)
        if recorded == nil {
            try await traces.write(trace)
            do {
                _ = try await context.held.hold(for: context.run, lifetime: .seconds(600), "removed the test files from \(share)") {
                    guard await traces.holds(trace) else { return }
                    do { try await trace.removeFolder() } catch {
                        await traces.takeOver(trace)
                        throw error
                    }
                    await traces.remove(trace)
                }
            } catch {
                await traces.remove(trace)
                throw error
            }
        }
        do { try await ShareTools().createDirectory(path.folder) } catch let error as ShareTools.Failure {
            throw ProbeProblem("\(context.node) cannot write to \(share): \(error)")
        }
        guard await traces.holds(trace) else {
            // The cleanup of a canceled run has overtaken this request.
            try await traces.write(trace)
            await traces.takeOver(trace)
            throw ProbeProblem("The validation has already finished.")
        }
        return path.file
    }
}

/// Writes a file and closes it.
struct ShareWriteQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// How long each fsync took; none unless asked for.
        var syncs: [Double]
    }
    static let name = "share-write"
    var file: ShareFile
    var text: String
    /// How often 4 KiB are appended and synced.
    var syncs: Int = 0

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let path = try await file.prepare(context)
        let text = [UInt8](self.text.utf8.prefix(4_096))
        let syncs = min(max(self.syncs, 0), 1_000)
        return try await BlockingWork.run("Writing \(path)", within: ProbePatience.probe) {
            let file = try File(path, O_WRONLY | O_CREAT | O_TRUNC)
            try file.write(text)
            var times: [Double] = []
            for _ in 0..<syncs {
                try file.write([UInt8](repeating: 0x61, count: 4_096))
                let began = ContinuousClock.now
                guard fsync(file.descriptor) == 0 else { throw file.problem("synced") }
                times.append((ContinuousClock.now - began) / .milliseconds(1))
            }
            try file.closeNow()
            return .init(syncs: times)
        }
    }
}

/// Reads a file.
struct ShareReadQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// nil when there is none.
        var text: String?
    }
    static let name = "share-read"
    var file: ShareFile

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let path = try file.path(context)
        return try await BlockingWork.run("Reading \(path)", within: ProbePatience.probe) {
            .init(text: try File.contents(path).map { String(decoding: $0, as: UTF8.self) })
        }
    }
}

/// Tries to lock a file for itself alone, and keeps the lock until ``ShareUnlockQuestion``, or the end of the run.
struct ShareLockQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// nil when another node has it locked.
        var lock: UUID?
    }
    static let name = "share-lock"
    var file: ShareFile

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let path = try await file.prepare(context)
        let take: @Sendable () throws -> File? = {
            let file = try File(path, O_RDWR | O_CREAT)
            var request = flock()
            request.l_type = Int16(F_WRLCK)
            request.l_whence = Int16(SEEK_SET)
            guard fcntl(file.descriptor, Self.setLock, &request) != 0 else { return file }
            guard errno == EAGAIN || errno == EACCES else { throw file.problem("locked") }
            return nil
        }
        let held = try await BlockingWork.run("Locking \(path)", within: ProbePatience.probe, abandoned: { $0?.abandon() }, take)
        guard let held else { return .init(lock: nil) }
        do {
            return .init(
                lock: try await context.held.hold(
                    for: context.run, lifetime: ProbePatience.answer, "released a lock on \(self.file.share)"
                ) {
                    held.abandon()
                })
        } catch {
            held.abandon()
            throw error
        }
    }

    // F_OFD_SETLK (fcntl.h, Linux 3.15), which Foundation does not show.
    private static let setLock: Int32 = 37
}

/// Lets a lock go by closing its file, as the end of a process does.
struct ShareUnlockQuestion: ProbeQuestion {
    typealias Evidence = Done
    static let name = "share-unlock"
    var lock: UUID

    func answer(_ context: ProbeContext) async throws -> Evidence {
        try await context.held.giveBack(lock)
        return Done()
    }
}

/// Replaces a file by renaming another over it, again and again.
struct ShareReplaceQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var replacements: Int
    }
    static let name = "share-replace"
    var file: ShareFile
    var milliseconds: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let path = try await file.prepare(context)
        let run = context.run
        let milliseconds = min(max(self.milliseconds, 0), ShareFile.longest)
        return try await BlockingWork.run("Replacing \(path)", within: ProbePatience.probe) {
            let end = ContinuousClock.now + .milliseconds(milliseconds)
            var count = 0
            while count < ShareFile.fewest || ContinuousClock.now < end {
                let file = try File(path + "-new", O_WRONLY | O_CREAT | O_TRUNC)
                try file.write(ScratchPattern(run: run, sequence: UInt64(count + 1)).bytes(4_096))
                try file.closeNow()
                guard rename(path + "-new", path) == 0 else {
                    throw ProbeProblem("\(path) cannot be replaced: \(String(cString: strerror(errno))).")
                }
                count += 1
            }
            return .init(replacements: count)
        }
    }
}

/// Reads a file again and again while another node replaces it.
struct ShareWatchQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var reads: Int
        /// How many different files were seen whole.
        var seen: Int
        /// Neither one nor another.
        var mixed: Int
        /// There was no file, although one was there before and after.
        var missing: Int
    }
    static let name = "share-watch"
    var file: ShareFile
    var milliseconds: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let path = try file.path(context)
        let run = context.run
        let milliseconds = min(max(self.milliseconds, 0), ShareFile.longest)
        return try await BlockingWork.run("Watching \(path)", within: ProbePatience.probe) {
            let end = ContinuousClock.now + .milliseconds(milliseconds)
            var evidence = Evidence(reads: 0, seen: 0, mixed: 0, missing: 0)
            var last: UInt64?
            _ = try pollBlocking(until: end, every: .milliseconds(1)) { try File.contents(path) }
            while ContinuousClock.now < end {
                guard let bytes = try File.contents(path) else {
                    if last != nil { evidence.missing += 1 }
                    continue
                }
                evidence.reads += 1
                guard bytes.count == 4_096, case .whole(let sequence) = ScratchPattern.read(bytes, run: run) else {
                    evidence.mixed += 1
                    continue
                }
                if sequence != last { evidence.seen += 1 }
                last = sequence
            }
            return evidence
        }
    }
}

/// An open file that closes itself.
private final class File: Sendable {
    let descriptor: Int32
    private let path: String
    private let isClosed = Mutex(false)

    init(_ path: String, _ flags: Int32) throws {
        self.path = path
        descriptor = open(path, flags | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard descriptor >= 0 else { throw ProbeProblem("\(path) cannot be opened: \(String(cString: strerror(errno))).") }
    }
    deinit { abandon() }

    func problem(_ verb: String) -> ProbeProblem { ProbeProblem("\(path) cannot be \(verb): \(String(cString: strerror(errno))).") }

    func write(_ bytes: [UInt8]) throws {
        guard Foundation.write(descriptor, bytes, bytes.count) == bytes.count else { throw problem("written") }
    }

    /// The server's complaint about what was written may come only now.
    func closeNow() throws {
        let isFirst = isClosed.withLock { closed in
            defer { closed = true }
            return !closed
        }
        guard !isFirst || close(descriptor) == 0 else { throw problem("closed") }
    }
    func abandon() { try? closeNow() }

    /// nil when there is no such file.
    static func contents(_ path: String) throws -> [UInt8]? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
        guard descriptor >= 0 else {
            // ESTALE: replaced between looking it up and opening it, on a file server; it is there all the same.
            if errno == ENOENT || errno == ESTALE { return nil }
            throw ProbeProblem("\(path) cannot be opened: \(String(cString: strerror(errno))).")
        }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 1 << 16)
        let count = Foundation.read(descriptor, &bytes, bytes.count)
        guard count >= 0 else { throw ProbeProblem("\(path) cannot be read: \(String(cString: strerror(errno))).") }
        return Array(bytes.prefix(count))
    }
}

/// A folder that a run made on a share.
struct ShareTrace: ProbeTrace {
    static let prefix = "share"
    static let remains = "directories named .apus-validation-… on a file share"
    var id: UUID
    var run: UUID
    var folder: String

    /// The folder is the run's own; other nodes remove it at the same time.
    func removeFolder() async throws { try await ShareTools().removeDirectory(folder) }

    var clause: String { "removed \(folder)" }
    func takeBack(_ storage: StorageAccess) async throws { try await removeFolder() }
}
