import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import QEMU

/// Copies of machines as files: a definition, and a raw image of each disk.
extension VMController {
    func backUp(_ request: BackupRequest) async throws(APIError) -> MachineBackup {
        try await backUp(to: request.folder) { (progress) async throws(APIError) in try await self.backUp(to: request.folder, progress) }
    }

    /// Makes a backup, if there is none under way. It goes on when whoever asked for it is gone.
    ///
    /// - Parameter plan: By which it is made, if it is.
    func backUp(
        to folder: String, by plan: BackupPlanName? = nil,
        _ work: @escaping @Sendable (DiskProgress) async throws(APIError) -> MachineBackup
    ) async throws(APIError) -> MachineBackup {
        if let other = copies.backups.last(where: { $0.endedAt == nil }) {
            // Another node leads the cluster by now, and asks for it again.
            if plan != nil, other.plan == plan, let outcome = await other.task.value(until: nil) { return try outcome.get() }
            throw error(
                .refused,
                "\(name) is already being backed up to \(other.folder). Wait, or cancel the backup with: "
                    + "apus vm backup \(name) --cancel")
        }
        let (name, progress) = (name, DiskProgress())
        let task = Task {
            let outcome = await Result { () async throws(APIError) in try await work(progress) }.mapError(self.explain)
            self.noteEnd(outcome)
            return outcome
        }
        // What ended long ago nobody asks for any more.
        copies.backups.removeAll { $0.endedAt.map { $0 < Date(timeIntervalSinceNow: -3_600) } ?? false }
        copies.backups.append(Backup(machine: name, folder: folder, plan: plan, progress: progress, task: task))
        // Ends early when whoever asked is gone, or its time is over.
        if let outcome = await task.value(until: nil) { return try outcome.get() }
        throw error(
            .timeout,
            "The backup of \(name) is still in progress and continues in the background. Check the progress with: " + "apus vm show \(name)"
        )
    }

    func cancelBackup() async throws(APIError) {
        guard let index = copies.backups.lastIndex(where: { $0.endedAt == nil }) else {
            throw error(.refused, "\(name) is not being backed up.")
        }
        let backup = copies.backups[index]
        if backup.cancelledBy == nil { copies.backups[index].cancelledBy = requester }
        backup.task.cancel()
        _ = await backup.task.value
        if copies.backups.first(where: { $0.id == backup.id })?.problem == nil {
            throw error(.refused, "The backup of \(name) in \(backup.folder) completed before it could be canceled.")
        }
    }

    /// Says of one that was cancelled who did that, and not what it was just doing.
    func explain(_ problem: APIError) -> APIError {
        guard let by = copies.backups.last?.cancelledBy else { return problem }
        return error(.refused, "The backup of \(name) was canceled by \(by).")
    }

    private func noteEnd(_ result: Result<MachineBackup, APIError>) {
        guard let index = copies.backups.indices.last else { return }
        copies.backups[index].endedAt = Date()
        if case .failure(let problem) = result {
            copies.backups[index].problem = problem.message
            logger.warning("backup failed", metadata: ["vm": "\(name)", "reason": "\(problem)"])
            // This service ends, and the next one finds the note and tells of it.
            if Task.isCancelled, copies.backups[index].cancelledBy == nil { return }
            // Of a plan's the cluster is told by whoever made it.
            if copies.backups[index].plan != nil { return }
            recordEvent(name, "The backup of \(name) to \(copies.backups[index].folder) failed: \(problem.message)", .warning)
        }
        note { $0.backup = nil }
    }

    /// Its machines have to leave the node, or to shut down because the host goes off.
    ///
    /// - Parameter ofPlansAlone: Others are waited for. Those of plans are made again on the next node.
    func endBackups(ofPlansAlone: Bool) {
        for backup in copies.backups where backup.endedAt == nil && backup.plan != nil { backup.task.cancel() }
        if ofPlansAlone { return }
        for index in copies.backups.indices
        where copies.backups[index].endedAt == nil && copies.backups[index].cancelledBy == nil && copies.backups[index].plan == nil {
            copies.backups[index].cancelledBy = "the shutdown of \(node)"
            copies.backups[index].task.cancel()
        }
    }

    /// After a restart of the service: what the one before did not finish is no backup.
    func endInterruptedBackup() async {
        guard let folder = stored.backup else { return }
        var rest: String? = "The partial files were removed."
        do {
            // It had only not been noted any more.
            if try await BackupFiles(of: stored.machine.definition, in: folder).clearAway() { rest = nil }
        } catch { rest = "The partial files end in \(NewImageFile.ending) and can be deleted. Automatic cleanup failed: \(error)" }
        // The next one may be under way.
        if copies.backups.isEmpty { note { $0.backup = nil } }
        guard let rest else { return }
        recordEvent(name, "The backup of \(name) to \(folder) failed because the node service on \(node) stopped. \(rest)", .warning)
    }

    private func backUp(to folder: String, _ progress: DiskProgress) async throws(APIError) -> MachineBackup {
        let date = Date()
        let files = try await withOperationLock(for: .copy) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Back it up after the migration.") }
            copies.progress = progress
            defer { copies.progress = nil }
            let machine = local?.machine ?? stored.machine
            let files = BackupFiles(of: machine.definition, in: folder)
            do {
                // First: files of which nobody knows would stay for ever.
                try update { $0.backup = folder }
                progress.begin(total: machine.definition.disks.reduce(0) { $0 + $1.byteCount })
                if let local {
                    let isCopied: Void? = try await yielding { () async throws in
                        try await files.make()
                        try await copy(local, to: files.images, progress)
                    }
                    guard isCopied != nil else { throw error(.refused, "\(name) was powered off while its disks were being copied.") }
                } else {
                    try await files.make()
                    try await copy(machine, to: files.images, progress)
                }
            } catch {
                await files.discard()
                throw translate(error, while: "Backing up \(name)")
            }
            return files
        }
        // The machine is free again: a slow server takes its time until all of it is on its disks.
        do {
            let (definition, images) = try await files.complete(asOf: date)
            return MachineBackup(node: node, definition: definition, images: images)
        } catch {
            await files.discard()
            throw translate(error, while: "Backing up \(name)")
        }
    }

    /// One that is stopped.
    private func copy(_ machine: VirtualMachine, to files: [String: NewImageFile], _ progress: DiskProgress) async throws {
        for disk in machine.definition.disks {
            guard let file = files[disk.name] else { continue }
            let extents = machine.extents(of: disk.name)
            if disk.isThin == true {
                try await ThinImage(in: storage.bytes(of: extents)).write(to: file) {
                    progress.advance(to: UInt64($0 * Double(disk.byteCount)))
                }
            } else {
                try await file.copy(storage.bytes(of: extents, byteCount: disk.byteCount), isBlank: true) { progress.advance(to: $0) }
            }
            progress.endStep(of: disk.byteCount)
        }
    }

    private func copy(_ local: LocalMachine, to files: [String: NewImageFile], _ progress: DiskProgress) async throws {
        let byteCount = Double(files.values.reduce(0) { $0 + $1.byteCount })
        try await local.serving(files) { targets in
            try await local.copyDisks(to: targets) { progress.advance(to: UInt64($0 * byteCount)) }
        }
    }
}

extension LocalMachine {
    /// Lets its QEMU write files for as long as `body` runs: through sockets, because it has no way to any file itself.
    ///
    /// - Parameter files: By the names of disks; `body` gets where each is found.
    nonisolated func serving<Result: Sendable>(
        _ files: [String: any ImageBytes], _ body: @escaping @Sendable ([String: DiskAttachment]) async throws -> Result
    ) async throws -> Result {
        try await ImageSocket.serve(files, at: process.folder.file("copy"), for: process.user.userID) { sockets in
            try await body(sockets.mapValues { .nbd(socket: $0, export: "") })
        }
    }
}
