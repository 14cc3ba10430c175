import ClusterAPI
import ClusterModel
import DiskImages
import Foundation
import NodeContext
import NodeHost
import NodeStorage

/// Lists directories in backups. A helper VM starts slowly, so each one stays open for further requests.
actor BackupBrowser: NodeComponent {
    nonisolated let environment: NodeEnvironment
    nonisolated let sessions = SessionPool<GuestFileReader>(capacity: 2, idleTimeout: .seconds(300))
    private let host: HostCapabilities
    /// The backups of the last requests. A search of the repositories takes longer than a listing.
    private var recent: [(machine: VMName, found: FoundBackup)] = []

    init(environment: NodeEnvironment, host: HostCapabilities) {
        self.environment = environment
        self.host = host
    }

    /// - Parameter find: Finds the backup of the request in the repositories.
    func list(_ request: ListBackupFilesRequest, find: @Sendable () async throws -> FoundBackup) async throws(APIError) -> BackupListing {
        guard let path = GuestPath(request.path ?? "/") else {
            throw error(.invalid, "Specify the directory as an absolute path in the guest, such as /etc or C:\\Users.")
        }
        guard request.offset ?? 0 >= 0 else { throw error(.invalid, "The offset must be 0 or more.") }
        do {
            let known = recent.first { $0.machine == request.machine && $0.found.kept.id == request.id }?.found
            let found = if let known { known } else { try await find() }
            if known == nil { recent = recent.suffix(3) + [(request.machine, found)] }
            let opener: SessionPool<GuestFileReader>.Opener = { [environment, host] slot, body in
                try await BackupHelperVM(environment: environment, host: host, name: "list\(slot)").open(found) { await body($0) }
            }
            return try await sessions.use(found.kept.id, opener: opener, keepsSession: Self.isRejection) {
                try await Self.listing(of: path, request, from: $0)
            }
        } catch {
            if Self.isRejection(error) { throw self.error(.notFound, "Cannot list \(path) in the backup of \(request.machine): \(error)") }
            // The backup may have been deleted, or the repository's credentials may have changed.
            recent = []
            throw translate(error, while: "Opening the backup of \(request.machine)")
        }
    }

    private static func isRejection(_ error: any Error) -> Bool { (error as? GuestFiles.Failure)?.isRejection == true }

    private static func listing(
        of path: GuestPath, _ request: ListBackupFilesRequest, from reader: GuestFileReader
    ) async throws -> BackupListing {
        let all = try await reader.fileSystems()
        let hasSystem = all.contains { $0.mountPoint != nil }
        let fileSystem = request.fileSystem ?? (hasSystem ? nil : all.first?.device)
        let page = try await reader.list(
            path, in: fileSystem, matching: request.filter ?? "", offset: request.offset ?? 0, limit: ListBackupFilesRequest.pageSize)
        return BackupListing(
            fileSystems: all.map { BackupFileSystem(device: $0.device, type: $0.type, mountPoint: $0.mountPoint) }, fileSystem: fileSystem,
            entries: page.entries.map(file), totalCount: page.totalCount)
    }

    private static func file(_ entry: GuestFileReader.Entry) -> BackupFile {
        let kind: BackupFile.Kind = [S_IFREG: .file, S_IFDIR: .directory, S_IFLNK: .link][entry.mode & S_IFMT] ?? .other
        var file = BackupFile(name: String(decoding: entry.path.names.last ?? [], as: UTF8.self), path: entry.path.description, kind: kind)
        (file.byteCount, file.modifiedAt) = (kind == .file ? entry.byteCount : nil, entry.modifiedAt)
        file.target = entry.target.map { String(decoding: $0, as: UTF8.self) }
        return file
    }
}
