import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import Restic

/// Copies files out of backups, for one order at a time.
actor FileRestorer: NodeComponent {
    nonisolated let environment: NodeEnvironment
    private nonisolated let host: HostCapabilities
    private var isBusy = false

    init(environment: NodeEnvironment, host: HostCapabilities) {
        self.environment = environment
        self.host = host
    }

    func restore(_ found: FoundBackup, _ request: RestoreFilesRequest) async throws(APIError) -> RestoredFiles {
        guard !isBusy else {
            throw error(.busy, "\(node) is already restoring files from a backup. Try again when that restore has finished.")
        }
        isBusy = true
        defer { isBusy = false }
        let paths = String(abbreviatedList(request.paths.map(\.debugDescription)).prefix(500))
        recordEvent(
            request.machine, "A file restore from backup \(found.kept.summary) was started by \(requester): \(paths).", .information)
        // Only so that the helper gets a user of its own, as a machine does. No machine is called so.
        let claim = MachineFolder(path: configuration.directories.runtime + "/machines/.files")
        let (scratch, target) = (configuration.directories.state + "/files", request.folder)
        let (calls, unfinished) = (FileCalls(about: target), target + "/files" + NewImageFile.ending)
        let outcome = await Result { () async throws in
            let user = try await host.users.claim(claim, for: UUID())
            try await calls.run { try Self.prepare(target, [scratch, unfinished], for: user) }
            try await found.repository.reading(found.backup, at: configuration.directories.runtime + "/files") { open in
                let definition = try open.machine()
                try await ImageSocket.serve(open.disks(of: definition), at: self.configuration.socketPrefix("files"), for: user.userID) {
                    sockets in
                    let files = GuestFiles(
                        disks: definition.disks.compactMap { sockets[$0.name] }, scratch: scratch, user: user.userID, group: user.groupID,
                        groups: user.groups, hasKVM: self.host.hypervisor.status.isKVMWorking)
                    try await files.copy(request.paths, in: request.fileSystem, to: unfinished)
                }
            }
            try await calls.run(within: .seconds(3_600)) { try Self.handOver(unfinished, to: target) }
        }
        do {
            try await toItsEnd { () async throws in
                try await calls.run(within: .seconds(3_600)) { try [scratch, unfinished].forEach(Self.remove) }
                try claim.remove()
            }
            try outcome.get()
        } catch { throw translate(error, while: "Restoring files from the backup of \(request.machine)") }
        return RestoredFiles(backup: found.kept, node: node, folder: target)
    }

    private static func remove(_ path: String) throws {
        if FileManager.default.fileExists(atPath: path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// - Parameter own: Folders that are made anew for the user.
    private static func prepare(_ target: String, _ own: [String], for user: MachineUser) throws {
        let files = FileManager.default
        try files.createDirectory(atPath: target, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try own.forEach(remove)
        if let stranger = try files.contentsOfDirectory(atPath: target).min() {
            throw APIError(
                .invalid, "\(target) is not empty: it contains \(stranger). Specify an empty or new directory.")
        }
        for folder in own {
            try files.createDirectory(atPath: folder, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
            guard chown(folder, user.userID, user.groupID) == 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        }
    }

    /// Makes the files root's, because the next guest may get their user. That also takes away what would let a program run as its owner (chown(2)).
    private static func handOver(_ unfinished: String, to target: String) throws {
        let files = FileManager.default
        for path in [""] + (try files.subpathsOfDirectory(atPath: unfinished)) where lchown(unfinished + "/" + path, 0, 0) != 0 {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO)
        }
        for name in try files.contentsOfDirectory(atPath: unfinished) {
            try files.moveItem(atPath: unfinished + "/" + name, toPath: target + "/" + name)
        }
    }
}
