import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import NodeContext
import NodeHost
import NodeStorage

/// Copies files out of backups, for one request at a time.
actor FileRestorer: NodeComponent {
    nonisolated let environment: NodeEnvironment
    private nonisolated let helper: BackupHelperVM
    private var isBusy = false

    init(environment: NodeEnvironment, host: HostCapabilities) {
        self.environment = environment
        helper = BackupHelperVM(environment: environment, host: host, name: "files")
    }

    /// - Parameter paths: The parsed paths of the request.
    func restore(_ paths: [GuestPath], from found: FoundBackup, _ request: RestoreFilesRequest) async throws(APIError) -> RestoredFiles {
        guard !isBusy else {
            throw error(.busy, "\(node) is already restoring files from a backup. Try again when that restore has finished.")
        }
        isBusy = true
        defer { isBusy = false }
        let list = String(abbreviatedList(request.paths.map(\.debugDescription)).prefix(500))
        recordEvent(request.machine, "A file restore from backup \(found.kept.summary) was started by \(requester): \(list).", .information)
        let target = request.folder
        let (calls, unfinished) = (FileCalls(about: target), target + "/files" + NewImageFile.ending)
        let outcome = await Result { () async throws in
            try await calls.run { try Self.prepare(target, unfinished) }
            try await helper.open(found, copyingTo: unfinished) { try await $0.copy(paths, in: request.fileSystem) }
            try await BackupHelperVM.run("find", unfinished, "-mindepth", "1", "-maxdepth", "1", "-exec", "mv", "-t", target, "{}", "+")
        }
        do {
            try await toItsEnd { () async throws in try await calls.run(within: .seconds(3_600)) { try BackupHelperVM.remove(unfinished) } }
            try outcome.get()
        } catch { throw translate(error, while: "Restoring files from the backup of \(request.machine)") }
        return RestoredFiles(backup: found.kept, node: node, folder: target)
    }

    private static func prepare(_ target: String, _ unfinished: String) throws {
        let files = FileManager.default
        try files.createDirectory(atPath: target, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try BackupHelperVM.remove(unfinished)
        if let other = try files.contentsOfDirectory(atPath: target).min() {
            throw APIError(.invalid, "\(target) is not empty: it contains \(other). Specify an empty or new directory.")
        }
        try files.createDirectory(atPath: unfinished, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
    }
}
