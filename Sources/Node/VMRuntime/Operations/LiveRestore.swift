import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import NodeContext
import NodeStorage
import QEMU
import Restic
import VMProcess

/// How far a machine is whose disks come from a backup while it runs.
struct Restoring {
    /// Shows the backup to its QEMU, until it is cancelled or fails; nil while nothing does.
    var showing: Task<Void, Never>?
    /// Of the disks, from 0 to 1.
    var fraction: Double?
    /// Why it does not go on now.
    var problem: String?
    var nextTry = ContinuousClock.now
    var task: BackgroundJob?
    /// The disks of the backup; nil until it has been opened.
    var disks: [String: PiecedDisk]?
    var sparse = SparseRestore()
}

/// Restores the disks of a VM while it runs. QEMU reads missing blocks from the backup and copies the rest in the background.
///
/// The image records which blocks it has, and the configuration names the backup, so any node can continue the restore (decision 0038).
enum LiveRestore {
    static func restoringNote(_ vm: isolated some VMHandle) -> String? {
        guard vm.stored.machine.origin != nil else { return nil }
        guard vm.local != nil else { return "The disk restore continues when the VM starts." }
        let restoring = vm.copies.restoring
        return "Restoring disks from the backup: \(Int((restoring.fraction ?? 0) * 100))%." + (restoring.problem.map { " \($0)" } ?? "")
    }

    /// Before its QEMU is started.
    ///
    /// - Returns: As ``MachineHostSettings/origins``.
    static func showOrigin(_ vm: isolated some VMHandle, of machine: VirtualMachine, to user: MachineUser) async throws -> [String: String]
    {
        await endShowing(vm)
        guard let origin = machine.origin else { return [:] }
        for await outcome in beginShowing(vm, origin, of: machine.definition, to: user) { return try outcome.get() }
        throw CancellationError()
    }

    /// For a QEMU that this service has found, or whose repository was away. Its guest waits meanwhile.
    static func keepShowingOrigin(_ vm: isolated some VMHandle) {
        guard let origin = vm.stored.machine.origin, let local = vm.local, vm.copies.restoring.showing == nil,
            vm.copies.restoring.nextTry <= .now
        else {
            return
        }
        _ = beginShowing(vm, origin, of: vm.stored.machine.definition, to: local.process.user)
    }

    /// - Returns: Is told the sockets once they are there, or why not.
    private static func beginShowing(
        _ vm: isolated some VMHandle, _ origin: BackupOrigin, of definition: VMDefinition, to user: MachineUser
    ) -> Inbox<Result<[String: String], any Error>> {
        let told = Inbox<Result<[String: String], any Error>>()
        vm.copies.restoring.showing = Task {
            do {
                let repository = try await vm.catalog.repository(at: origin.repository)
                guard let backup = try await repository.backups().first(where: { $0.id == origin.id }) else {
                    throw vm.error(.notFound, "\(origin.repository) no longer contains the backup \(origin.id.prefix(8)).")
                }
                try await repository.reading(backup, at: vm.configuration.restoringPlace(of: definition.id)) { open in
                    let disks = try await open.disks(of: definition)
                    await recordDisks(vm, disks)
                    try await ImageSocket.serve(
                        disks, at: vm.configuration.socketPrefix("\(definition.id)"), for: user.userID,
                        offersBlockStatus: false
                    ) {
                        told.put(.success($0))
                        await waitForCancellation()
                    }
                }
            } catch {
                told.put(.failure(error))
                if !Task.isCancelled { noteRestoring(vm, error) }
            }
            told.finish()
            vm.copies.restoring.showing = nil
        }
        return told
    }

    private static func recordDisks(_ vm: isolated some VMHandle, _ disks: [String: PiecedDisk]) { vm.copies.restoring.disks = disks }

    static func endShowing(_ vm: isolated some VMHandle) async {
        vm.copies.restoring.task.take()?.abandon("The restore has stopped on \(vm.node). It continues as a new task wherever the VM runs.")
        vm.copies.restoring.disks = nil
        await SparseRestore.end(vm)
        guard let showing = vm.copies.restoring.showing else { return }
        showing.cancel()
        await showing.value
    }

    static func noteRestoring(_ vm: isolated some VMHandle, _ error: any Error) {
        let problem = "\(error)"
        if vm.copies.restoring.problem == nil, vm.local != nil {
            vm.recordCondition(
                vm.name,
                "The disk restore of \(vm.name) has stalled. The guest waits whenever it needs data that is not restored yet. \(problem)")
        }
        (vm.copies.restoring.problem, vm.copies.restoring.nextTry) = (problem, .now + .seconds(5))
    }

    /// While it runs: has QEMU bring the disks over, and tells the cluster when they are whole.
    static func bringOverOrigin(_ vm: isolated some VMHandle, _ local: LocalMachine) async {
        guard let origin = vm.stored.machine.origin, vm.copies.restoring.nextTry <= .now else { return }
        let task =
            vm.copies.restoring.task
            ?? BackgroundJob(
                subject: vm.name.rawValue, title: "Restoring the disks of \(vm.name)",
                cancelRefusal: "The guest needs this data. To suspend the restore, run: apus vm stop \(vm.name)", in: vm.environment.jobs)
        vm.copies.restoring.task = task
        do {
            if let (done, total) = try await continueCopy(vm, local) {
                let fraction = Double(done) / Double(total)
                if fraction > vm.copies.restoring.fraction ?? 0 { vm.copies.restoring.problem = nil }
                vm.copies.restoring.fraction = fraction
                task.job.report(JobProgress(step: vm.copies.restoring.problem, completedBytes: done, totalBytes: total))
                return
            }
            // What says that they have it must be on the volume before nobody reads the backup any more.
            try await local.writeMaps()
            let name = vm.name
            try await vm.registry.settle(.changeBackups(change: .endRestore(machine: name, origin: origin)), requestedBy: nil) {
                $0.machines[name]?.machine.origin == nil
            }
            try vm.update { $0.machine.origin = nil }
        } catch { noteRestoring(vm, error) }
    }

    /// Returns the copied and total bytes; nil when no disk depends on the backup any more.
    private static func continueCopy(_ vm: isolated some VMHandle, _ local: LocalMachine) async throws -> (done: UInt64, total: UInt64)? {
        guard let disks = vm.copies.restoring.disks else { return try await local.streamOrigins(startsJobs: false) }
        // An older release may have started jobs.
        guard disks.values.contains(where: \.isMostlyEmpty), try await !local.isStreaming() else {
            return try await local.streamOrigins(startsJobs: true)
        }
        if vm.copies.restoring.sparse.isComplete {
            try await local.detachOrigins()
            return try await local.streamOrigins(startsJobs: false)
        }
        // The restore may have ended during the request to QEMU.
        if vm.local === local, vm.copies.restoring.disks != nil { SparseRestore.resume(vm, local, from: disks) }
        return (vm.copies.restoring.sparse.copiedBytes, max(disks.values.reduce(0) { $0 + $1.dataByteCount }, 1))
    }

    /// When the cluster knows that its disks are whole, whoever has told it.
    static func endRestoring(_ vm: isolated some VMHandle) async {
        guard vm.stored.machine.origin == nil else { return }
        vm.copies.restoring.task?.complete()
        await endShowing(vm)
        vm.copies.restoring = Restoring()
    }
}
