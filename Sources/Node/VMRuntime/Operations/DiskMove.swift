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
import VMMigration
import VMProcess

/// Moves the disks of a running or stopped VM to another volume.
///
/// The data path copies the disks and mirrors the guest's writes. Between two data paths, or with encryption, ``DiskMirror`` does. When both
/// copies are equal, one log entry switches each disk to its new location. A node that starts the VM finds complete disks before and after
/// that entry.
enum DiskMove {
    static func moveDisks(_ vm: isolated some VMHandle, _ request: MoveDisksRequest) async throws(APIError) {
        try await withDiskMove(vm) { progress in
            let known = vm.stored.machine.definition.disks.map(\.name)
            if let unknown = request.disks?.first(where: { !known.contains($0) }) {
                throw vm.error(
                    .notFound,
                    "\(vm.name) has no disk \(unknown). Available disks: \(known.isEmpty ? "none" : known.joined(separator: ", "))."
                )
            }
            try await moveDisks(vm, request, progress)
        }
    }

    /// Moves everything that the VM has on a volume: disks, detached disks, UEFI variables, TPM state and the ownership record.
    static func evacuate(_ vm: isolated some VMHandle, _ volume: DiskID, to destination: String) async throws(APIError) {
        try await withDiskMove(vm) { progress in
            guard !vm.stored.machine.isIncomplete else { throw vm.error(.refused, "\(vm.name) is being created or deleted.") }
            // One disk at a time, so that an interruption does not undo the others.
            for disk in vm.stored.machine.diskNames(on: volume) {
                if let local = vm.local { await TPMTransfer.settleTPM(vm, local) }
                try await moveDisks(vm, MoveDisksRequest(volume: destination, disks: [disk]), progress)
                try await endMoves(vm)
            }
            guard vm.stored.machine.ownershipSlot.disk == volume,
                let moved = try await vm.allocator.change(.moveOwnership(machine: vm.stored.machine.definition.id, volume: destination))
                    .machine
            else { return }
            try vm.update { $0.machine.ownershipSlot = moved.ownershipSlot }
        }
    }

    /// Switches the CD-ROM drives to the current location of their images. The guest sees no media change.
    static func reopenImages(_ vm: isolated some VMHandle) async throws(APIError) {
        try await vm.withOperationLock(for: .moveDisks, while: "Reopening the CD-ROM drives of \(vm.name)") {
            guard let local = vm.local else { return }
            let images = await vm.registry.state?.images ?? [:]
            let attachments = try await vm.storage.attachments(of: vm.stored.machine, for: local.process.user, images: images)
            try await local.reopenDrives(of: vm.stored.machine.definition, attachments.disks)
            try await vm.storage.revokeOtherLocations(of: vm.stored.machine, for: local.process.user, images: images)
        }
    }

    static func withDiskMove(
        _ vm: isolated some VMHandle, for operation: VMOperation = .moveDisks, as activity: VMActivity = .diskMove,
        _ body: @escaping (DiskProgress) async throws -> Void
    ) async throws(APIError) {
        try await vm.withOperationLock(for: operation, copyingAs: activity, while: "Moving disks of \(vm.name)") { progress in
            try await vm.suspendingReplica {
                // Clean up after an interrupted move.
                try await endMoves(vm)
                try await body(progress)
            }
        }
    }

    private static func moveDisks(_ vm: isolated some VMHandle, _ request: MoveDisksRequest, _ progress: DiskProgress) async throws {
        try Task.checkCancellation()
        let before = vm.stored.machine
        let known = before.definition.disks.map(\.name)
        let sizes = request.isCompacted == true ? try await neededRoom(vm, of: request.disks ?? known) : [:]
        let order = RoomOrder.move(
            machine: vm.name, disks: request.disks ?? known, volume: request.volume, sizes: sizes.isEmpty ? nil : sizes)
        guard let machine = try await vm.allocator.change(order).machine, let moves = machine.moves else {
            let already = request.isCompacted == true ? " and cannot be compacted further" : ""
            throw vm.error(.refused, "These disks of \(vm.name) are already on \(request.volume)\(already).")
        }
        try await copyAndCommit(vm, machine, compacting: Set(sizes.keys), completing: Endpoints.moveDisks.description, progress)
        let saved = sizes.reduce(0) { $0 + before.room(of: $1.key) - $1.value } >> 20
        vm.recordEvent(
            vm.name,
            "\(moves.count == 1 ? "A disk" : "\(moves.count) disks") of \(vm.name) "
                + (sizes.isEmpty ? "moved to the volume \(request.volume)." : "released \(saved) MiB after compaction."))
        await clearAwayMoves(vm)
    }

    /// Copies all allocations that have a move, and switches the VM to their new locations. The caller then calls ``clearAwayMoves(_:)``.
    ///
    /// - Parameter compacting: The thin disks of a stopped VM whose images are written again with only their data.
    static func copyAndCommit(
        _ vm: isolated some VMHandle, _ machine: VirtualMachine, compacting: Set<String> = [], completing operation: EndpointDescription,
        _ progress: DiskProgress
    ) async throws {
        try vm.update { $0.machine = machine }
        let disks = Set((machine.moves ?? [:]).keys)
        progress.begin(total: disks.reduce(0) { $0 + machine.room(of: $1) })
        // Whoever ends the machine takes it over, and what is left here is cleared away when he is done.
        var isOvertaken = false
        do {
            for location in disks.compactMap(machine.moveLocation) { try await vm.storage.format(location) }
            if let local = vm.local {
                // Whoever looks after the machine meanwhile finds nothing to change.
                local.noteFollowed(machine)
                let attached = disks.filter { machine.exportedByteCount(of: $0) != nil }
                let detached = Task {
                    try await vm.zeroUnexportedSpace(of: attached, machine)
                    try await vm.copyClosedDisks(disks.subtracting(attached), of: machine, compacting: [], progress)
                }
                vm.copies.detachedDisks = detached
                // Before yielding, so that no cleanup can run while QEMU switches to the mirror.
                let mirrors = try await toItsEnd { try await beginMirrors(vm, attached, of: machine, local) }
                defer { for mirror in mirrors { mirror.close() } }
                let withinPath = attached.subtracting(vm.storage.disksMirroredByQEMU(of: machine))
                let isCopied: Void? = try await vm.yielding { () async throws in
                    await vm.tools.departures.pausePoint.wait(at: "disks-copying")
                    for mirror in mirrors {
                        try await mirror.run { progress.advance(to: $0) }
                        progress.endStep(of: mirror.byteCount)
                    }
                    try await vm.storage.awaitCopies(of: withinPath, machine) { progress.advance(to: $0) }
                    try await withTaskCancellationHandler {
                        try await detached.value
                    } onCancel: {
                        detached.cancel()
                    }
                }
                isOvertaken = isCopied == nil
                if isOvertaken {
                    detached.cancel()
                    throw CancellationError()
                }
                for mirror in mirrors { try await mirror.finish() }
                await vm.tools.departures.pausePoint.wait(at: "disks-mirrored")
                // A mirror of the data path may have failed in the meantime.
                try await vm.storage.awaitCopies(of: withinPath, machine) { _ in }
            } else {
                try await vm.copyClosedDisks(disks, of: machine, compacting: compacting, progress)
            }
            try Task.checkCancellation()
            try await vm.commit(machine.completing(disks), completing: operation)
        } catch {
            if !isOvertaken { await clearAwayMoves(vm) }
            throw error
        }
        await vm.tools.departures.pausePoint.wait(at: "disks-committed")
    }

    /// How much room thin disks would have that were made today with what they hold; those that have no more are left out.
    ///
    /// Their images have to be written anew for that. While a QEMU has them open nobody else can, and it would have to keep two maps.
    private static func neededRoom(_ vm: isolated some VMHandle, of disks: [String]) async throws -> [String: UInt64] {
        let machine = vm.stored.machine
        guard vm.local == nil else {
            throw vm.error(
                .refused, "\(machine.name) is running. Thin disks can be compacted only while the VM is stopped. Shut it down first.")
        }
        var sizes: [String: UInt64] = [:]
        for disk in machine.definition.disks where disk.isThin == true && disks.contains(disk.name) {
            let image = try await vm.storage.openImage(of: disk.name, in: machine)
            guard try await image.snapshots().isEmpty else {
                throw vm.error(.refused, "Disk \(disk.name) of \(machine.name) has snapshots, which would be lost. Delete them first.")
            }
            let needed = ThinRoom.first(for: disk.byteCount, used: try await image.neededByteCount())
            if needed < machine.room(of: disk.name) { sizes[disk.name] = needed }
        }
        return sizes
    }

    /// Ends what is under way, or was: nothing is copied from then on, and the room that a disk does not lie in goes back. Safe to repeat.
    static func endMoves(_ vm: isolated some VMHandle) async throws { try await toItsEnd { try await removeMoves(vm) } }

    private static func removeMoves(_ vm: isolated some VMHandle) async throws {
        guard vm.stored.machine.moves != nil else { return }
        vm.copies.detachedDisks?.cancel()
        try await vm.storage.requireOtherLocations(of: vm.stored.machine)
        try await stopCopies(vm)
        guard let tidy = try await vm.allocator.change(.tidy(machine: vm.name)).machine else { return }
        try vm.update { $0.machine = tidy }
        vm.local?.noteFollowed(tidy)
    }

    /// Ends a move so that thin disks can grow. The space on another data path is freed later, because that path may be stalled.
    static func makeWayForGrowth(_ vm: isolated some VMHandle) async throws {
        if vm.storage.disksMirroredByQEMU(of: vm.stored.machine).isEmpty { return try await endMoves(vm) }
        try await toItsEnd { try await stopCopies(vm) }
    }

    private static func stopCopies(_ vm: isolated some VMHandle) async throws {
        guard let moves = vm.stored.machine.moves else { return }
        let (disks, id) = (Set(moves.keys), vm.stored.machine.definition.id)
        if let copy = vm.copies.detachedDisks {
            copy.cancel()
            // The move that started the copy reports its error.
            _ = await copy.result
            vm.copies.detachedDisks = nil
        }
        if let local = vm.local {
            try await endMirrors(vm, disks, local)
        } else if let process = vm.unreachableProcess {
            throw vm.error(.refused, vm.silence(of: process))
        } else {
            try await vm.storage.endCopies(of: id)
        }
        // Another machine may have that room next.
        try await vm.storage.awaitEndOfCopies(
            of: disks.subtracting(vm.storage.disksMirroredByQEMU(of: vm.stored.machine)), vm.stored.machine)
    }

    /// As ``endMoves()``, for moves that are over or were interrupted: by the end of this service, of the machine, or of the node that it was on.
    static func clearAwayMoves(_ vm: isolated some VMHandle) async {
        do { try await endMoves(vm) } catch {
            // ``tidyRoom(_:)`` finds it again.
            vm.log("failed to clean up a disk move, will retry later", error, .info)
        }
    }

    /// Starts the mirrors of a running VM.
    ///
    /// - Returns: The mirrors of QEMU, which the caller must close. The data path runs the others.
    private static func beginMirrors(
        _ vm: isolated some VMHandle, _ disks: Set<String>, of machine: VirtualMachine, _ local: LocalMachine
    ) async throws -> [DiskMirror] {
        let images = await vm.registry.state?.images ?? [:]
        let attachments = try await vm.storage.moveAttachments(of: machine, for: local.process.user, images: images, areCopied: true)
        try await local.reopen(disks.subtracting(attachments.other.keys), of: machine, attachments.current, logger: vm.logger)
        var mirrors: [DiskMirror] = []
        do {
            for (disk, other) in attachments.other where disks.contains(disk) {
                guard let current = attachments.current[disk], let location = machine.moveLocation(of: disk) else {
                    throw CommandLineError.noAttachment(machine.name, disk: disk)
                }
                let size = machine.exportedByteCount(of: disk)
                let source = DiskMirror.Location(try await vm.storage.content(of: machine.location(of: disk), byteCount: size), current)
                let destination = DiskMirror.Location(try await vm.storage.content(of: location, byteCount: size), other)
                mirrors.append(try await DiskMirror(of: disk, in: local, from: source, to: destination, logger: vm.logger))
            }
        } catch {
            for mirror in mirrors { mirror.close() }
            throw error
        }
        return mirrors
    }

    /// Switches a running VM to the locations in the log, and revokes its access to the others.
    private static func endMirrors(_ vm: isolated some VMHandle, _ disks: Set<String>, _ local: LocalMachine) async throws {
        if vm.stored.machine.moves?.values.allSatisfy(\.isDone) == false, let node = vm.registry.nodeID {
            // A commit that timed out or lost its service can still be applied, but not after a later entry of this node.
            try await vm.settle(.recordReconciliation(node: node, findings: []), requestedBy: nil) { _ in false }
            try await vm.refreshStored()
        }
        let (machine, user) = (vm.stored.machine, local.process.user)
        let images = await vm.registry.state?.images ?? [:]
        let isMirrored = !vm.storage.disksMirroredByQEMU(of: machine).isEmpty
        let attachments: StorageAccess.MoveAttachments
        do {
            // QEMU flushes a complete mirror before it switches, and may have to reconnect to both locations for that.
            attachments = try await vm.storage.moveAttachments(of: machine, for: user, images: images, areCopied: false)
        } catch  where isMirrored {
            vm.log("cannot open both locations of a disk move", error, .info)
            var current = machine
            current.moves = nil
            attachments = try await vm.storage.moveAttachments(of: current, for: user, images: images, areCopied: false)
        }
        try await local.reopen(disks, of: machine, attachments.current, logger: vm.logger)
        if isMirrored { try await vm.storage.revokeOtherLocations(of: machine, for: user, images: images) }
    }
}
