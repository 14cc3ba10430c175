import ClusterAPI
import ClusterModel
import DiskImages
import DurableFiles
import Executors
import Foundation
import Logging
import NodeContext
import Processes

/// Keeps restored files on the system disk until their download expires or the node service restarts.
actor DownloadStore {
    private let directory: String
    private let lifetime: Duration
    private let minimumFreeBytes: UInt64
    private let logger: Logger
    private var preparing: Set<UUID> = []
    private var ready: [UUID: (download: PreparedDownload, file: FileReply, deadline: ContinuousClock.Instant)] = [:]

    init(directory: String, lifetime: Duration = .seconds(3_600), minimumFreeBytes: UInt64 = 1 << 30, logger: Logger) {
        (self.directory, self.lifetime, self.minimumFreeBytes, self.logger) = (directory, lifetime, minimumFreeBytes, logger)
    }

    /// The available downloads, newest first.
    var all: [PreparedDownload] { ready.values.sorted { $0.deadline > $1.deadline }.map(\.download) }

    func file(_ id: UUID) throws(APIError) -> FileReply {
        guard let entry = ready[id] else {
            throw APIError(.notFound, "This download has expired, or another node prepared it. Restore the files again.")
        }
        return entry.file
    }

    /// - Parameter restore: Creates the directory that it receives, and writes the files to it.
    func prepare(for vm: VMName, restore: @escaping @Sendable (String) async throws -> Void) async throws -> PreparedDownload {
        let id = UUID()
        let root = "\(directory)/\(id)"
        preparing.insert(id)
        defer { preparing.remove(id) }
        do {
            try FileManager.default.createDirectory(atPath: root, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
            let path = try await limitingSpace {
                try await restore("\(root)/\(vm)-files")
                return try await Self.pack("\(vm)-files", in: root)
            }
            let url = URL(filePath: path)
            let download = PreparedDownload(
                id: id, machine: vm, fileName: url.lastPathComponent, byteCount: try FileHandle(forReadingFrom: url).seekToEnd(),
                expiresAt: Date(timeIntervalSinceNow: lifetime / .seconds(1)))
            ready[id] = (download, FileReply(path: path), .now + lifetime)
            return download
        } catch {
            preparing.remove(id)
            await toItsEnd { await self.removeExpired() }
            throw error
        }
    }

    /// Runs until it is canceled.
    func run() async {
        for await _ in ticks(every: .seconds(60), startsNow: true, isExact: true) { await removeExpired() }
    }

    /// Also removes the files of failed restores and of an earlier node service.
    func removeExpired() async {
        ready = ready.filter { $0.value.deadline > .now }
        guard FileManager.default.fileExists(atPath: directory) else { return }
        let needed = Set(preparing.union(ready.keys).map(\.uuidString))
        do {
            for name in try FileManager.default.contentsOfDirectory(atPath: directory) where !needed.contains(name) {
                try await Self.remove("\(directory)/\(name)")
            }
        } catch { logger.warning("failed to remove an expired download, will retry", metadata: ["reason": "\(error)"]) }
    }

    /// Cancels the work before it fills the disk, which also stores the cluster configuration. Its size is not known in advance.
    private nonisolated func limitingSpace(_ work: @escaping @Sendable () async throws -> String) async throws -> String {
        let reserve = max(try freeBytes() / 2, minimumFreeBytes)
        return try await race(work) {
            guard try await poll(within: nil, every: .milliseconds(100), until: { try self.freeBytes() < reserve }) else { return nil }
            throw APIError(
                .failed,
                "The files are too large for the free space in \(self.directory). Select fewer files, or restore them to a directory "
                    + "on another file system.")
        }
    }

    private nonisolated func freeBytes() throws -> UInt64 { try FileSystemSpace(at: directory).availableBytes }

    /// Returns the path of the only file in a directory, or replaces the directory with an archive.
    private static func pack(_ name: String, in root: String) async throws -> String {
        let path = "\(root)/\(name)"
        let entries = try FileManager.default.contentsOfDirectory(atPath: path).map { "\(path)/\($0)" }
        // A symbolic link of the guest would point to a file of the host. A name that is not UTF-8 can only be kept in an archive.
        if entries.count == 1, FileManager.default.fileExists(atPath: entries[0]),
            try FileManager.default.attributesOfItem(atPath: entries[0])[.type] as? FileAttributeType == .typeRegular
        {
            return entries[0]
        }
        let archive = path + ".tar.gz"
        Job.current?.observe {
            // The archive does not exist until tar has started.
            JobProgress(step: "Compressing the files", completedBytes: try? FileHandle(forReadingAtPath: archive)?.seekToEnd())
        }
        let result = try await ChildProcess(
            "tar", ["-cf", archive, "-I", "gzip -1", "-C", root, name], environment: Program.systemEnvironment
        ).run()
        try Task.checkCancellation()
        guard result.isSuccess else { throw APIError(.failed, "Cannot create the archive: \(result.text)") }
        try await remove(path)
        return archive
    }

    private static func remove(_ path: String) async throws {
        try await FileCalls(about: path).run(within: .seconds(3_600)) { try FileManager.default.removeItem(atPath: path) }
    }
}
