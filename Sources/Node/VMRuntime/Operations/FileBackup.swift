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
import VMProcess

/// Backs up a VM to files: its definition, and a raw image of each disk. Also tracks and cancels the backup job of a VM.
enum FileBackup {
    static func backUp(_ vm: isolated some VMHandle, _ request: BackupRequest) async throws(APIError) -> MachineBackup {
        try await backUp(vm, to: request.folder) { (progress) async throws(APIError) in try await backUp(vm, to: request.folder, progress) }
    }

    /// Makes a backup, if there is none under way. It goes on when whoever asked for it is gone.
    ///
    /// - Parameter plan: By which it is made, if it is.
    static func backUp(
        _ vm: isolated some VMHandle, to folder: String, by plan: BackupPlanName? = nil,
        _ work: @escaping @Sendable (DiskProgress) async throws(APIError) -> MachineBackup
    ) async throws(APIError) -> MachineBackup {
        if let other = vm.copies.backups.last(where: { $0.endedAt == nil }) {
            // Another node leads the cluster by now, and asks for it again.
            if plan != nil, other.plan == plan, let outcome = await other.task.value(until: nil) { return try outcome.get() }
            throw vm.error(
                .refused,
                "\(vm.name) is already being backed up to \(other.folder). Wait, or cancel the backup with: "
                    + "apus vm backup \(vm.name) --cancel")
        }
        let progress = DiskProgress()
        let task = Task {
            let outcome = await Result { () async throws(APIError) in try await work(progress) }.mapError { explain(vm, $0) }
            noteEnd(vm, outcome)
            return outcome
        }
        // What ended long ago nobody asks for any more.
        vm.copies.backups.removeAll { $0.endedAt.map { $0 < Date(timeIntervalSinceNow: -3_600) } ?? false }
        vm.copies.backups.append(Backup(machine: vm.name, folder: folder, plan: plan, progress: progress, task: task))
        // Ends early when whoever asked is gone, or its time is over.
        if let outcome = await task.value(until: nil) { return try outcome.get() }
        throw vm.error(
            .timeout,
            "The backup of \(vm.name) is still in progress and continues in the background. Check the progress with: "
                + "apus vm show \(vm.name)"
        )
    }

    static func cancelBackup(_ vm: isolated some VMHandle) async throws(APIError) {
        guard let index = vm.copies.backups.lastIndex(where: { $0.endedAt == nil }) else {
            throw vm.error(.refused, "\(vm.name) is not being backed up.")
        }
        let backup = vm.copies.backups[index]
        if backup.cancelledBy == nil { vm.copies.backups[index].cancelledBy = vm.requester }
        backup.task.cancel()
        _ = await backup.task.value
        if vm.copies.backups.first(where: { $0.id == backup.id })?.problem == nil {
            throw vm.error(.refused, "The backup of \(vm.name) in \(backup.folder) completed before it could be canceled.")
        }
    }

    /// Says of one that was cancelled who did that, and not what it was just doing.
    static func explain(_ vm: isolated some VMHandle, _ problem: APIError) -> APIError {
        guard let by = vm.copies.backups.last?.cancelledBy else { return problem }
        return vm.error(.refused, "The backup of \(vm.name) was canceled by \(by).")
    }

    private static func noteEnd(_ vm: isolated some VMHandle, _ result: Result<MachineBackup, APIError>) {
        guard let index = vm.copies.backups.indices.last else { return }
        vm.copies.backups[index].endedAt = Date()
        if case .failure(let problem) = result {
            vm.copies.backups[index].problem = problem.message
            vm.logger.warning("backup failed", metadata: ["vm": "\(vm.name)", "reason": "\(problem)"])
            // This service ends, and the next one finds the note and tells of it.
            if Task.isCancelled, vm.copies.backups[index].cancelledBy == nil { return }
            // Of a plan's the cluster is told by whoever made it.
            if vm.copies.backups[index].plan != nil { return }
            vm.recordEvent(vm.name, "The backup of \(vm.name) to \(vm.copies.backups[index].folder) failed: \(problem.message)", .warning)
        }
        vm.note { $0.backup = nil }
    }

    /// Its machines have to leave the node, or to shut down because the host goes off.
    ///
    /// - Parameter ofPlansAlone: Others are waited for. Those of plans are made again on the next node.
    static func endBackups(_ vm: isolated some VMHandle, ofPlansAlone: Bool) {
        for backup in vm.copies.backups where backup.endedAt == nil && backup.plan != nil { backup.task.cancel() }
        if ofPlansAlone { return }
        for index in vm.copies.backups.indices
        where vm.copies.backups[index].endedAt == nil && vm.copies.backups[index].cancelledBy == nil && vm.copies.backups[index].plan == nil
        {
            vm.copies.backups[index].cancelledBy = "the shutdown of \(vm.node)"
            vm.copies.backups[index].task.cancel()
        }
    }

    /// After a restart of the service: what the one before did not finish is no backup.
    static func endInterruptedBackup(_ vm: isolated some VMHandle) async {
        guard let folder = vm.stored.backup else { return }
        var rest: String? = "The partial files were removed."
        do {
            // It had only not been noted any more.
            if try await BackupFiles(of: vm.stored.machine.definition, in: folder).clearAway() { rest = nil }
        } catch { rest = "The partial files end in \(NewImageFile.ending) and can be deleted. Automatic cleanup failed: \(error)" }
        // The next one may be under way.
        if vm.copies.backups.isEmpty { vm.note { $0.backup = nil } }
        guard let rest else { return }
        vm.recordEvent(
            vm.name, "The backup of \(vm.name) to \(folder) failed because the node service on \(vm.node) stopped. \(rest)", .warning)
    }

    private static func backUp(
        _ vm: isolated some VMHandle, to folder: String, _ progress: DiskProgress
    ) async throws(APIError) -> MachineBackup {
        let date = Date()
        let files = try await vm.withOperationLock(for: .copy) { () async throws(APIError) in
            try await vm.requireNoStandby(to: "back it up")
            guard !vm.isMigrating else { throw vm.error(.refused, "\(vm.name) is being migrated. Back it up after the migration.") }
            vm.copies.progress = progress
            defer { vm.copies.progress = nil }
            let machine = vm.local?.machine ?? vm.stored.machine
            let files = BackupFiles(of: machine.definition, in: folder)
            do {
                // First: files of which nobody knows would stay for ever.
                try vm.update { $0.backup = folder }
                progress.begin(total: machine.definition.disks.reduce(0) { $0 + $1.byteCount })
                if let local = vm.local {
                    let isCopied: Void? = try await vm.yielding { () async throws in
                        try await files.make()
                        try await copy(local, to: files.images, progress)
                    }
                    guard isCopied != nil else { throw vm.error(.refused, "\(vm.name) was powered off while its disks were being copied.") }
                } else {
                    try await files.make()
                    try await copy(vm, machine, to: files.images, progress)
                }
            } catch {
                await files.discard()
                throw vm.translate(error, while: "Backing up \(vm.name)")
            }
            return files
        }
        // The machine is free again: a slow server takes its time until all of it is on its disks.
        do {
            let (definition, images) = try await files.complete(asOf: date)
            return MachineBackup(node: vm.node, definition: definition, images: images)
        } catch {
            await files.discard()
            throw vm.translate(error, while: "Backing up \(vm.name)")
        }
    }

    /// One that is stopped.
    private static func copy(
        _ vm: isolated some VMHandle, _ machine: VirtualMachine, to files: [String: NewImageFile], _ progress: DiskProgress
    ) async throws {
        for disk in machine.definition.disks {
            guard let file = files[disk.name] else { continue }
            try await vm.storage.open(disk, of: machine).write(to: file) { progress.advance(to: UInt64($0 * Double(disk.byteCount))) }
            progress.endStep(of: disk.byteCount)
        }
    }

    private static func copy(_ local: LocalMachine, to files: [String: NewImageFile], _ progress: DiskProgress) async throws {
        let byteCount = Double(files.values.reduce(0) { $0 + $1.byteCount })
        try await local.serving(files) { targets in
            try await local.copyDisks(to: targets) { progress.advance(to: UInt64($0 * byteCount)) }
        }
    }
}
