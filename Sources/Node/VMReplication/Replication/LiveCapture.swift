import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import MachineRules
import NBDClient
import NodeStorage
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
    /// The checkpoint of an interrupted cycle, until its pass is complete.
    private var resumed: CycleCheckpoint?
    /// Set if the guest is to be frozen. It is called before each attempt.
    private let willFreeze: (@Sendable () async -> Void)?
    private var freezes = 0
    private var freezeProblem: String?

    init(
        _ vm: ReplicatedVM, _ machine: VirtualMachine, _ local: LocalMachine, _ transfer: BlockTransfer,
        willFreeze: (@Sendable () async -> Void)?
    ) {
        self.willFreeze = willFreeze
        (self.vm, self.machine, self.local, tracker, self.transfer) = (vm, machine, local, ChangeTracker(local), transfer)
    }

    /// Sends or spools everything that differs from the replica's newest point, `base`.
    func run(from base: UUID?, isGuestStopped: Bool) async throws -> CompletedCycle {
        let cycle: CompletedCycle
        do {
            let knowsChanges = try await whenIdle { try await self.begin(from: base) }
            if !knowsChanges || resumed != nil { try await transfer.keepReceivedBlocks() }
            cycle = try await isGuestStopped ? captureStoppedGuest() : captureRunningGuest()
        } catch is LocalMachine.PassRevoked {
            throw CycleInterruption.operation
        } catch {
            throw await local.process.hasEnded(within: .milliseconds(200)) ? CycleInterruption.operation : error
        }
        try await vm.confirmOwnership()
        try await transfer.send(firmware: firmware)
        return cycle
    }

    private func whenIdle<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws -> Value {
        try await vm.whenIdle {
            guard await vm.controller.local === local, local.machine.replicatedDisks == machine.replicatedDisks,
                local.machine.encryption == machine.encryption
            else {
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
        let bitmaps = try await tracker.keep(only: bases.union(transfer.checkpointBitmaps))
        if let checkpoint = await transfer.checkpoint,
            bitmaps.count(where: { $0.point == checkpoint.point && !$0.isCoarse }) == machine.definition.disks.count
        {
            resumed = checkpoint
        }
        var sources: [String: ChangeTracker.Bitmap] = [:]
        for disk in machine.definition.disks {
            let own = bitmaps.filter { $0.disk == disk.name }
            if let bitmap = own.first(where: { $0.point == resumed?.previous }) ?? own.first(where: { $0.point == base }) {
                sources[disk.name] = bitmap
            } else if let bitmap = own.first(where: { $0.point == baseline?.bitmap }),
                let earlier = baseline?.changes(of: disk.name, since: base)
            {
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
        if resumed != nil { try await send() }
        try await send()
        firmware = try await vm.firmware()
        guard try await dirtyBytes() == 0 else {
            throw APIError(.failed, "The guest of \(machine.name) wrote to its disks during the final replication cycle. Try again.")
        }
        return CompletedCycle(capturing: current.point)
    }

    private func captureRunningGuest() async throws -> CompletedCycle {
        let resumedBytes = resumed?.byteCount
        if await transfer.needsComparison || !coarseDisks.isEmpty || resumed != nil { try await send() }
        var (plan, snapshots) = (CapturePlan(localBytes: transfer.space.localBytes, resumedBytes: resumedBytes), 0)
        while snapshots < 10 {
            let dirty = try await dirtyBytes()
            // An idle guest can have unwritten data in its memory.
            if dirty == 0, willFreeze == nil, let cycle = try await captureIdleDisks() { return cycle }
            switch plan.next(dirtyBytes: dirty) {
            case .send: try await send()
            case .spool(let isPaced): try await spool(isPaced: isPaced && vm.takesLock)
            case .snapshot:
                snapshots += 1
                if let cycle = try await copySnapshot() { return cycle }
            }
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

    // MARK: Passes

    /// Sends a complete pass directly, or the rest of the resumed one.
    private func send() async throws {
        var isComplete = try await withExport { id in
            try await transfer.send(from: whenIdle { try await self.beginDirectPass(id) })
        }
        while !isComplete {
            isComplete = try await withExport { id in
                let disks = try await whenIdle {
                    try await self.local.beginPass(id, bitmaps: [:])
                    return try await self.openDisks(of: id, adding: [:])
                }
                try await transfer.send(from: disks)
            }
        }
        resumed = nil
    }

    private func beginDirectPass(_ id: UUID) async throws -> [String: any BlockSource] {
        let (bitmaps, point) = (try await rotateBitmaps(to: id), UUID())
        // The next pass stops the current bitmap, so checkpoints need their own.
        if resumed == nil { try await tracker.begin(point) }
        try await local.beginPass(id, bitmaps: bitmaps)
        let disks = try await openDisks(of: id, adding: bitmaps)
        if let resumed { await transfer.resumePass(resumed) } else { await transfer.beginPass(point) }
        return disks
    }

    private func spool(isPaced: Bool) async throws {
        _ = try await withExport { id in
            let disks = try await whenIdle {
                let bitmaps = try await self.rotateBitmaps(to: id)
                try await self.local.beginPass(id, bitmaps: bitmaps)
                return try await self.openDisks(of: id, adding: bitmaps, isPaced: isPaced)
            }
            try await transfer.spool(from: disks)
        }
    }

    /// - Returns: The recovery point, if the pass copied a complete snapshot.
    private func copySnapshot() async throws -> CompletedCycle? {
        let overwritten = BlockSpool { [space = transfer.space] in try await space.allocate(upTo: $0) }
        try await overwritten.reserve()
        var files: [String: any ImageBytes] = [:]
        for disk in machine.definition.disks {
            files[disk.name] = SpooledDisk(spool: overwritten, name: disk.name, byteCount: disk.byteCount)
        }
        let process = local.process
        // QEMU logs a warning about the cluster size of each copy-before-write target.
        _ = try process.folder.shortenLog(beyond: 256 << 10, keeping: 64 << 10)
        return try await ImageSocket.serve(files, at: process.folder.file("old"), for: process.user.userID) { sockets in
            try await self.copySnapshot(keepingOld: sockets.mapValues { .nbd(socket: $0, export: "") }, in: overwritten)
        }
    }

    private func copySnapshot(keepingOld targets: [String: DiskAttachment], in overwritten: BlockSpool) async throws -> CompletedCycle? {
        var cycle: CompletedCycle?
        let isComplete = try await withExport { id in
            cycle = CompletedCycle(capturing: id)
            firmware = try await vm.firmware()
            let disks = try await exportSnapshot(id, keepingOld: targets)
            await overwritten.restrict(to: transfer.changed)
            if try await !isFirmwareUnchanged() { cycle = nil }
            try await transfer.spool(from: disks)
        }
        if willFreeze != nil { cycle?.freeze = freezeProblem.map { .failed($0) } ?? .held }
        return isComplete ? cycle : nil
    }

    private func exportSnapshot(_ id: UUID, keepingOld targets: [String: DiskAttachment]) async throws -> [String: any BlockSource] {
        if freezes == 3, freezeProblem == nil { freezeProblem = "The UEFI variables, TPM state or settings changed during each freeze." }
        guard let willFreeze, freezeProblem == nil else {
            return try await whenIdle {
                let bitmaps = try await self.rotateBitmaps(to: id)
                try await self.local.beginPass(id, bitmaps: bitmaps, keepingOld: targets)
                return try await self.openDisks(of: id, adding: bitmaps)
            }
        }
        let (bitmaps, pass) = try await whenIdle {
            let bitmaps = try await self.rotateBitmaps(to: id)
            let pass = try await self.local.preparePass(id, keepingOld: targets)
            return (bitmaps, pass)
        }
        freezes += 1
        await willFreeze()
        // The guest can flush for a minute, and its thin disks grow only while the operation lock is free.
        do { freezeProblem = try await local.completePass(pass, bitmaps: bitmaps, freezes: true) } catch {
            throw await local.passID == id ? error : CycleInterruption.operation
        }
        return try await openDisks(of: id, adding: bitmaps)
    }

    // MARK: Exports

    /// Runs `body`, which begins an export with the given ID and reads it.
    ///
    /// - Returns: False if an operation revoked the export.
    private func withExport(_ body: (UUID) async throws -> Void) async throws -> Bool {
        let id = UUID()
        return try await local.endingExport(id) { () async throws -> Bool in
            do { try await body(id) } catch let error as NBDReaderError {
                guard await local.passID != id else { throw error }
                return false
            }
            return true
        }
    }

    /// Starts the bitmap of `point`. The export stops the previous one afterward, so no write is missed.
    ///
    /// - Returns: The names of the previous bitmap.
    private func rotateBitmaps(to point: UUID) async throws -> [String: String] {
        let previous = current
        let kept = try await tracker.keep(only: bases.union([previous.point]).union(transfer.checkpointBitmaps))
        // A resumed pass skips blocks that the guest may have written since they were sent.
        let sources = Dictionary(kept.filter { $0.point == resumed?.point }.map { ($0.disk, $0) }) { first, _ in first }
        guard resumed == nil || sources.count == previous.names.count else { throw CycleInterruption.operation }
        current = (point, try await tracker.begin(point, copying: sources))
        return previous.names
    }

    /// Connects to the export, and adds the blocks of its bitmaps to the transfer.
    private func openDisks(of id: UUID, adding bitmaps: [String: String], isPaced: Bool = false) async throws -> [String: any BlockSource] {
        var disks: [String: any BlockSource] = [:]
        do {
            for name in current.names.keys {
                let disk = try await ExportedDisk(name, of: local, isPaced: isPaced)
                disks[name] = disk
                guard let bitmap = bitmaps[name] else { continue }
                let ranges = try await disk.changes(in: bitmap)
                await coarseDisks.remove(name) == nil ? transfer.add(changed: ranges, of: name) : transfer.add(unverified: ranges, of: name)
            }
        } catch let error as NBDReaderError {
            // No later pass could copy the blocks of these bitmaps, so the cycle must end.
            guard await local.passID == id else { throw CycleInterruption.operation }
            throw APIError(.failed, "Failed to read the changed blocks of \(machine.name): \(error). Replication is retried automatically.")
        }
        guard await local.passID == id else { throw CycleInterruption.operation }
        return disks
    }
}
