import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import VMMigration
import VMProcess
import VMRuntime

/// Backs up a VM to files: its definition, and a raw image of each disk. Also tracks and cancels the backup job of a VM.
enum FileBackup {
    static func backUp(_ vm: isolated some VMHandle, _ request: BackupRequest) async throws(APIError) -> MachineBackup {
        try checkEncryption(vm, request)
        return try await backUp(vm, to: request.folder) { () async throws(APIError) in try await writeFiles(vm, request) }
    }

    private static func checkEncryption(_ vm: isolated some VMHandle, _ request: BackupRequest) throws(APIError) {
        guard vm.stored.machine.encryption != nil, request.allowsPlaintext != true else { return }
        throw vm.error(
            .refused,
            "\(vm.name) is encrypted, but a backup to files is not. Use a backup plan, which encrypts its repository, "
                + "or confirm with: apus vm backup \(vm.name) DIRECTORY --plaintext")
    }

    /// Makes a backup, if there is none under way. It goes on when whoever asked for it is gone.
    ///
    /// - Parameter plan: By which it is made, if it is.
    static func backUp(
        _ vm: isolated some VMHandle, to folder: String, by plan: BackupPlanName? = nil,
        _ work: @escaping @Sendable () async throws(APIError) -> MachineBackup
    ) async throws(APIError) -> MachineBackup {
        if let other = job(of: vm), let target = other.detail as? Target {
            // A new leader repeats the request.
            if plan != nil, target.plan == plan { return try await other.value() }
            throw vm.error(
                .refused,
                "\(vm.name) is already being backed up to \(target.folder). Wait, or cancel the backup with: "
                    + "apus vm backup \(vm.name) --cancel")
        }
        let target = Target(folder: folder, plan: plan)
        let backup = Job(
            .backup, subject: vm.name.rawValue, title: "Backing up \(vm.name) to \(folder)", operation: Endpoints.backUpMachine.description,
            detail: target)
        vm.tools.environment.jobs.start(backup) { [vm] in try await run(vm, target, work) }
        return try await backup.value()
    }

    private struct Target {
        var folder: String
        /// nil for a backup to files.
        var plan: BackupPlanName?
    }

    /// Returns the running backup of a VM.
    private static func job(of vm: isolated some VMHandle) -> Job? {
        vm.tools.environment.jobs.running(.backup, subject: vm.name.rawValue).first
    }

    static func cancelBackup(_ vm: isolated some VMHandle) async throws(APIError) {
        guard let backup = job(of: vm), let target = backup.detail as? Target else {
            throw vm.error(.refused, "\(vm.name) is not being backed up.")
        }
        backup.cancel(by: vm.requester)
        await backup.join()
        if backup.summary.outcome == .done {
            throw vm.error(.refused, "The backup of \(vm.name) in \(target.folder) completed before it could be canceled.")
        }
    }

    /// Replaces the error of a canceled backup with the name of the user who canceled it.
    static func explain(_ vm: isolated some VMHandle, _ problem: APIError) -> APIError {
        guard let user = Job.current?.canceledBy else { return problem }
        Job.current?.markCanceled()
        return vm.error(.refused, "The backup of \(vm.name) was canceled by \(user).")
    }

    private static func run(
        _ vm: isolated some VMHandle, _ target: Target, _ work: @Sendable () async throws(APIError) -> MachineBackup
    ) async throws(APIError) -> MachineBackup {
        do throws(APIError) {
            let backup = try await work()
            vm.note { $0.backup = nil }
            return backup
        } catch {
            let problem = explain(vm, error)
            vm.logger.warning("backup failed", metadata: ["vm": "\(vm.name)", "reason": "\(problem)"])
            // The leader reports the failure of a plan, and the next node service reports an interruption.
            guard target.plan == nil, Job.current?.isInterrupted != true else { throw problem }
            vm.recordEvent(vm.name, "The backup of \(vm.name) to \(target.folder) failed: \(problem.message)", .warning)
            vm.note { $0.backup = nil }
            throw problem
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
        if job(of: vm) == nil { vm.note { $0.backup = nil } }
        guard let rest else { return }
        vm.recordEvent(
            vm.name, "The backup of \(vm.name) to \(folder) failed because the node service on \(vm.node) stopped. \(rest)", .warning)
    }

    private static func writeFiles(_ vm: isolated some VMHandle, _ request: BackupRequest) async throws(APIError) -> MachineBackup {
        let (date, folder) = (Date(), request.folder)
        let files = try await vm.withOperationLock(for: .backUp, copyingAs: .backup, while: "Backing up \(vm.name)") { progress in
            // The VM may have been encrypted while the backup waited for the lock.
            try checkEncryption(vm, request)
            let machine = vm.local?.machine ?? vm.stored.machine
            let files = await BackupFiles(of: vm.registry.state?.definitionForBackup(machine.definition) ?? machine.definition, in: folder)
            do {
                // First: files of which nobody knows would stay for ever.
                try vm.update { $0.backup = folder }
                progress.begin(total: machine.definition.disks.reduce(0) { $0 + $1.byteCount })
                let local = vm.local
                try await files.make()
                vm.jobs.declare(.backupFiles(backup: files.backup(on: vm.node)))
                if let local {
                    try Task.checkCancellation()
                    try await copy(vm, local, to: files.images, progress)
                } else {
                    try await copy(vm, machine, to: files.images, progress)
                }
            } catch {
                await files.discard()
                throw error
            }
            return files
        }
        // The machine is free again: a slow server takes its time until all of it is on its disks.
        do {
            try await files.complete(asOf: date)
            return files.backup(on: vm.node)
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

    private static func copy(
        _ vm: isolated some VMHandle, _ local: LocalMachine, to files: [String: NewImageFile], _ progress: DiskProgress
    ) async throws {
        let byteCount = Double(files.values.reduce(0) { $0 + $1.byteCount })
        let started: @Sendable () async -> Void = { [point = vm.tools.departures.pausePoint] in await point.wait(at: "disks-copying") }
        try await local.serving(files) { targets in
            try await local.copyDisks(to: targets, started: started) { progress.advance(to: UInt64($0 * byteCount)) }
        }
    }
}
