import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import MachineRules
import NBDClient
import NodeContext
import QEMU
import VMProcess
import VMRuntime

/// Captures one instant of the disks of a running VM, in the passes that ``CapturePlan`` selects (decision 0056).
///
/// Each pass starts a new bitmap, and copies the blocks of the previous one. The bitmap of the last pass names the recovery point. Any
/// operation on the VM revokes the export of a pass, and the next pass copies the rest.
actor LiveCapture {
    private let vm: ReplicatedVM
    private let machine: VirtualMachine
    private let local: LocalMachine
    private let tracker: ChangeTracker
    private let transfer: BlockTransfer
    /// The bitmaps that the next cycle needs if this one fails.
    private var bases: Set<UUID> = []
    /// The bitmap with the blocks that the next pass copies, and its name on each disk.
    private var current: (point: UUID, names: [String: String]) = (UUID(), [:])
    /// The disks whose current bitmap also marks unchanged blocks.
    private var coarseDisks: Set<String> = []
    private var firmware: [UInt8]?

    init(_ vm: ReplicatedVM, _ machine: VirtualMachine, _ local: LocalMachine, _ transfer: BlockTransfer) {
        (self.vm, self.machine, self.local, tracker, self.transfer) = (vm, machine, local, ChangeTracker(local), transfer)
    }

    /// Sends or spools everything that differs from the replica's newest point, `base`.
    func run(from base: UUID?, isGuestStopped: Bool) async throws -> CompletedCycle {
        let cycle: CompletedCycle
        do {
            if try await !whenIdle({ try await self.begin(from: base) }) { try await transfer.beginComparison() }
            cycle = try await isGuestStopped ? captureStoppedGuest() : captureRunningGuest()
        } catch {
            throw await local.process.hasEnded(within: .milliseconds(200)) ? CycleInterruption.operation : error
        }
        try await vm.confirmOwnership()
        try await transfer.send(firmware: firmware)
        return cycle
    }

    private func whenIdle<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws -> Value {
        try await vm.whenIdle {
            guard await vm.controller.local === local, local.machine.replicatedDisks == machine.replicatedDisks else {
                throw CycleInterruption.operation
            }
            // After a memory transfer, the disks are inactive, and an export would activate them.
            switch try await local.condition() {
            case .ioError: throw APIError(.failed, "A disk of \(machine.name) has failed. Replication continues when it recovers.")
            case .sent, .receiving: throw CycleInterruption.operation
            default: return try await body()
            }
        }
    }

    /// - Returns: Whether the changes of any disk are known.
    private func begin(from base: UUID?) async throws -> Bool {
        let baseline = await vm.controller.stored.replicaBaseline
        if let base { bases = Set([base, baseline?.knows(base) == true ? baseline?.bitmap : nil].compactMap(\.self)) }
        let bitmaps = try await tracker.keep(only: bases)
        var sources: [String: ChangeTracker.Bitmap] = [:]
        for disk in machine.definition.disks {
            let own = bitmaps.filter { $0.disk == disk.name }
            if let bitmap = own.first(where: { $0.point == base }) {
                sources[disk.name] = bitmap
            } else if let bitmap = own.first, let earlier = baseline?.changes(of: disk.name, since: base) {
                sources[disk.name] = bitmap
                await transfer.add(changed: earlier, of: disk.name)
            } else {
                await transfer.add(unverified: [0..<disk.byteCount], of: disk.name)
            }
        }
        coarseDisks = Set(sources.filter(\.value.isCoarse).keys)
        current.names = try await tracker.begin(current.point, copying: sources)
        return !sources.isEmpty
    }

    private func captureStoppedGuest() async throws -> CompletedCycle {
        repeat { _ = try await copy(.send) } while await transfer.pendingBytes > 0
        firmware = try await vm.firmware()
        guard try await dirtyBytes() == 0 else {
            throw APIError(.failed, "The guest of \(machine.name) wrote to its disks during the final replication cycle. Try again.")
        }
        return CompletedCycle(capturing: current.point)
    }

    private func captureRunningGuest() async throws -> CompletedCycle {
        while await transfer.needsComparison || !coarseDisks.isEmpty { _ = try await copy(.send) }
        var (plan, snapshots) = (CapturePlan(), 0)
        while snapshots < 10 {
            let dirty = try await dirtyBytes()
            if dirty == 0, let cycle = try await captureIdleDisks() { return cycle }
            let pass = plan.next(dirtyBytes: dirty)
            if pass == .snapshot { snapshots += 1 }
            if let cycle = try await pass == .snapshot ? copySnapshot() : copy(pass) { return cycle }
        }
        throw APIError(
            .failed,
            "No consistent state of \(machine.name) was captured, because its UEFI variables, TPM state or settings kept changing. "
                + "Replication is retried automatically.")
    }

    /// The size of the blocks that the next pass copies.
    private func dirtyBytes() async throws -> UInt64 {
        let bitmaps = try await tracker.bitmaps().filter { current.names[$0.disk] == $0.name }
        guard bitmaps.count == current.names.count else { throw CycleInterruption.operation }
        return await bitmaps.reduce(transfer.pendingBytes) { $0 + $1.dirtyBytes }
    }

    /// If the guest has not written since the last pass began, the copy is already consistent.
    private func captureIdleDisks() async throws -> CompletedCycle? {
        let cycle = CompletedCycle(capturing: current.point)
        firmware = try await vm.firmware()
        guard try await dirtyBytes() == 0, try await isFirmwareUnchanged() else { return nil }
        return cycle
    }

    /// The firmware state belongs to an instant if it is the same before and after it.
    private func isFirmwareUnchanged() async throws -> Bool { try await vm.firmware().map { Data($0) } == firmware.map { Data($0) } }

    private func copySnapshot() async throws -> CompletedCycle? {
        var files: [String: any ImageBytes] = [:]
        for disk in machine.definition.disks {
            files[disk.name] = try await SpareRoom(in: directory, byteCount: disk.byteCount, for: .replication)
        }
        let process = local.process
        // QEMU logs a warning about the cluster size of each copy-before-write target.
        _ = try process.folder.shortenLog(beyond: 256 << 10, keeping: 64 << 10)
        return try await ImageSocket.serve(files, at: process.folder.file("old"), for: process.user.userID) { sockets in
            try await self.copy(.snapshot, keepingOld: sockets.mapValues { .nbd(socket: $0, export: "") })
        }
    }

    private var directory: String { vm.controller.configuration.directories.state }

    /// Runs one pass.
    ///
    /// - Returns: The recovery point, if the pass copied a complete snapshot.
    private func copy(_ pass: CapturePlan.Pass, keepingOld targets: [String: DiskAttachment] = [:]) async throws -> CompletedCycle? {
        let cycle = CompletedCycle(capturing: UUID())
        return try await local.endingExport(cycle.point) { () async throws -> CompletedCycle? in
            if pass == .snapshot { firmware = try await vm.firmware() }
            let disks = try await whenIdle { try await self.export(cycle.point, for: pass, keepingOld: targets) }
            let isConsistent = pass == .snapshot ? try await isFirmwareUnchanged() : false
            do {
                if pass == .send {
                    try await transfer.send(from: disks)
                } else {
                    try await transfer.spool(from: disks, sizes: machine.replicatedDisks, in: directory)
                }
            } catch let error as NBDReaderError {
                guard await local.exportID != cycle.point else { throw error }
                return nil
            }
            return isConsistent ? cycle : nil
        }
    }

    /// Starts the bitmap of `point`, exports the disks, and adds the blocks of the previous bitmap to the transfer.
    private func export(
        _ point: UUID, for pass: CapturePlan.Pass, keepingOld targets: [String: DiskAttachment]
    ) async throws -> [String: any BlockSource] {
        let previous = current
        try await tracker.keep(only: bases.union([previous.point]))
        // The new bitmap starts before the snapshot, and the previous one stops after it, so no write is missed.
        current = (point, try await tracker.begin(point))
        try await local.beginExport(point, bitmaps: previous.names, keepingOld: targets)
        var disks: [String: any BlockSource] = [:]
        for (name, bitmap) in previous.names {
            let disk = try await ExportedDisk(name, of: local, isPaced: vm.takesLock && pass == .spool(isPaced: true))
            let ranges = try await disk.changes(in: bitmap)
            await coarseDisks.remove(name) == nil ? transfer.add(changed: ranges, of: name) : transfer.add(unverified: ranges, of: name)
            disks[name] = disk
        }
        return disks
    }
}
