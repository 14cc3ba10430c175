import DiskImages
import Executors
import Foundation
import Synchronization

/// One snapshot, mounted with `restic mount --no-lock`.
///
/// Without a lock, a prune can move data that the mount has indexed. A read that fails is therefore repeated once on a new mount.
actor SnapshotMount {
    /// One `restic mount` process.
    private final class Session: Sendable {
        let path: String
        let calls: FileCalls
        let failure = Mutex<(any Error)?>(nil)

        init(path: String) {
            self.path = path
            calls = FileCalls(about: path)
        }
    }

    private let id: String
    private let path: String
    private let restic: ResticProgram
    private var session: Session?
    /// The processes of all sessions; only the last one is not cancelled.
    private var processes: [Task<Void, Never>] = []
    private var sessionCount = 0
    /// Whether the current session shows the snapshot.
    private var isReady = false

    /// restic tries for a minute and a half to read from a repository that has gone away.
    private static let readLimit = Duration.seconds(120)
    /// restic loads the index of the whole repository before it mounts.
    private static let mountLimit = Duration.seconds(600)
    /// The longest time that ``read(_:)`` takes: a failed read, a new mount, and a second read.
    static let longestRead = readLimit + mountLimit + readLimit

    init(_ id: String, of restic: ResticProgram, at path: String) {
        self.id = id
        self.restic = restic
        self.path = path
    }

    /// Returns when the snapshot is mounted.
    func open() async throws {
        await removeMounts()
        _ = try await awaitFolder(of: start())
    }

    /// Ends restic and removes the mounts.
    func close() async {
        session = nil
        let ending = processes
        for process in ending { process.cancel() }
        for process in ending { await process.value }
        await removeMounts()
    }

    /// Runs blocking file calls. `body` receives the directory of the snapshot.
    nonisolated func read<Value: Sendable>(_ body: @escaping @Sendable (String) throws -> Value) async throws -> Value {
        func attempt(_ session: Session) async throws -> Value {
            let folder = try await awaitFolder(of: session)
            return try await session.calls.run(within: Self.readLimit) { try body(folder) }
        }
        let first = try await current(replacing: nil)
        do { return try await attempt(first) } catch {
            try Task.checkCancellation()
            return try await attempt(current(replacing: first))
        }
    }

    /// Concurrent reads that fail on the same session share one replacement.
    private func current(replacing failed: Session?) throws -> Session {
        guard let session else { throw CancellationError() }
        return session === failed ? start() : session
    }

    private func start() -> Session {
        processes.last?.cancel()
        sessionCount += 1
        let new = Session(path: "\(path)/\(sessionCount)")
        (session, isReady) = (new, false)
        let process = Task { [restic] in
            do {
                try await new.calls.run {
                    try FileManager.default.createDirectory(
                        atPath: new.path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
                }
                _ = try await restic.data(["mount", "--no-lock", new.path], within: nil)
                throw ResticError("restic has unmounted \(restic.location).")
            } catch {
                let failure: any Error = error is CancellationError ? ResticError("The mount of \(restic.location) was canceled.") : error
                new.failure.withLock { $0 = failure }
            }
        }
        processes.append(process)
        return new
    }

    private func awaitFolder(of wanted: Session) async throws -> String {
        let folder = wanted.path + "/ids/" + id.prefix(8)
        let timeout = ResticError("The backup \(id.prefix(8)) was not mounted within 10 minutes. Check the repository \(restic.location).")
        try await poll(within: Self.mountLimit, every: .milliseconds(50), else: timeout) {
            if wanted === session, isReady { return true }
            if let failure = wanted.failure.withLock({ $0 }) { throw failure }
            return try await wanted.calls.run(within: Self.readLimit) { access(folder, F_OK) == 0 }
        }
        if wanted === session { isReady = true }
        return folder
    }

    /// Also removes the mounts that a service which died has left.
    private func removeMounts() async {
        await ResticRepository.clearAway(FileCalls(about: path)) { [path] in
            umount2(path, Int32(MNT_DETACH))
            // The directory does not exist before the first mount.
            for name in (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] {
                umount2(path + "/" + name, Int32(MNT_DETACH))
                rmdir(path + "/" + name)
            }
            rmdir(path)
        }
    }
}
