import ClusterAPI
import ClusterModel
import DataPath
import DiskImages
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeStorage
import QEMU

/// Disks go to another volume, also while their machine runs.
///
/// The node's data path copies them, and writes what the guest writes to both places. When these are the same the configuration says that the disk
/// lies on its new volume: whichever node starts the machine before that finds all of it in the old place, and after it in the new one.
extension VMController {
    func moveDisks(_ request: MoveDisksRequest) async throws(APIError) {
        try await withDiskMove { progress in
            let known = stored.machine.definition.disks.map(\.name)
            if let unknown = request.disks?.first(where: { !known.contains($0) }) {
                throw error(
                    .notFound, "\(name) has no disk \(unknown). Available disks: \(known.isEmpty ? "none" : known.joined(separator: ", "))."
                )
            }
            try await moveDisks(request, progress)
        }
    }

    /// Moves everything that the VM has on a volume: disks, detached disks, UEFI variables, TPM state and the ownership record.
    func evacuate(_ volume: DiskID, to destination: String) async throws(APIError) {
        try await withDiskMove { progress in
            guard stored.machine.isIncomplete != true else { throw error(.refused, "\(name) is being created or deleted.") }
            // One disk at a time, so that an interruption does not undo the others.
            for disk in stored.machine.diskNames(on: volume) {
                if let local { await settleTPM(local) }
                try await moveDisks(MoveDisksRequest(volume: destination, disks: [disk]), progress)
                try await endMoves()
            }
            guard stored.machine.ownershipSlot.disk == volume,
                let moved = try await allocator.change(.moveOwnership(machine: stored.machine.definition.id, volume: destination)).machine
            else { return }
            try update { $0.machine.ownershipSlot = moved.ownershipSlot }
        }
    }

    /// Switches the CD-ROM drives to the current location of their images. The guest sees no media change.
    func reopenImages() async throws(APIError) {
        try await withOperationLock(for: .change) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Try again after the migration.") }
            guard let local else { return }
            do {
                let attachments = try await storage.attachments(
                    of: stored.machine, for: local.process.user, images: registry.state?.images ?? [:])
                try await local.reopenDrives(of: stored.machine.definition, attachments.disks)
            } catch { throw translate(error, while: "Reopening the CD-ROM drives of \(name)") }
        }
    }

    private func withDiskMove(_ body: (DiskProgress) async throws -> Void) async throws(APIError) {
        try await withOperationLock(for: .copy) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Move its disks after the migration.") }
            guard registry.needsQuorum else { throw error(.refused, "Disks cannot be moved with a fixed list of nodes.") }
            let progress = DiskProgress()
            copies.progress = progress
            defer { copies.progress = nil }
            do {
                // Clean up after an interrupted move.
                try await endMoves()
                try await body(progress)
            } catch { throw translate(error, while: "Moving disks of \(name)") }
        }
    }

    private func moveDisks(_ request: MoveDisksRequest, _ progress: DiskProgress) async throws {
        let before = stored.machine
        let known = before.definition.disks.map(\.name)
        let sizes = request.isCompacted == true ? try await neededRoom(of: request.disks ?? known) : [:]
        let order = RoomOrder.move(machine: name, disks: request.disks ?? known, volume: request.volume, sizes: sizes.isEmpty ? nil : sizes)
        guard let machine = try await allocator.change(order).machine, let moves = machine.moves else {
            let already = request.isCompacted == true ? " and cannot be compacted further" : ""
            throw error(.refused, "These disks of \(name) are already on \(request.volume)\(already).")
        }
        try update { $0.machine = machine }
        let disks = Set(moves.keys)
        progress.begin(total: disks.reduce(0) { $0 + machine.room(of: $1) })
        // Whoever ends the machine takes it over, and what is left here is cleared away when he is done.
        var isOvertaken = false
        do {
            if let local {
                // Whoever looks after the machine meanwhile finds nothing to change.
                local.noteFollowed(machine)
                let attached = disks.filter { machine.exportedByteCount(of: $0) != nil }
                try await zeroUnexportedSpace(of: attached, machine)
                let detached = Task { try await copyStopped(disks.subtracting(attached), of: machine, compacting: [], progress) }
                copies.detachedDisks = detached
                let isCopied: Void? = try await yielding { () async throws in
                    try await open(attached, of: machine, local, areCopied: true)
                    try await storage.awaitCopies(of: attached, machine) { progress.advance(to: $0) }
                    try await withTaskCancellationHandler {
                        try await detached.value
                    } onCancel: {
                        detached.cancel()
                    }
                }
                isOvertaken = isCopied == nil
                if isOvertaken {
                    throw error(.refused, "\(name) was powered off or a thin disk had to grow during the copy. The disks were not moved.")
                }
            } else {
                try await copyStopped(disks, of: machine, compacting: Set(sizes.keys), progress)
            }
            try await settle(machine.completing(disks))
        } catch {
            if !isOvertaken { await clearAwayMoves() }
            throw error
        }
        let saved = sizes.reduce(0) { $0 + before.room(of: $1.key) - $1.value } >> 20
        recordEvent(
            name,
            "\(disks.count == 1 ? "A disk" : "\(disks.count) disks") of \(name) "
                + (sizes.isEmpty ? "moved to the volume \(request.volume)." : "released \(saved) MiB after compaction."))
        await clearAwayMoves()
    }

    /// The data path copies only what the guest sees. Space for a pending resize must not keep the data of its previous user.
    private func zeroUnexportedSpace(of disks: Set<String>, _ machine: VirtualMachine) async throws {
        for disk in disks {
            guard let extents = machine.moves?[disk]?.extents, let end = machine.exportedByteCount(of: disk) else { continue }
            let target = try await storage.bytes(of: extents)
            if end < target.byteCount { try await target.zero(at: end, count: target.byteCount - end) }
        }
    }

    /// How much room thin disks would have that were made today with what they hold; those that have no more are left out.
    ///
    /// Their images have to be written anew for that. While a QEMU has them open nobody else can, and it would have to keep two maps.
    private func neededRoom(of disks: [String]) async throws -> [String: UInt64] {
        let machine = stored.machine
        guard local == nil else {
            throw error(
                .refused, "\(machine.name) is running. Thin disks can be compacted only while the VM is stopped. Shut it down first.")
        }
        var sizes: [String: UInt64] = [:]
        for disk in machine.definition.disks where disk.isThin == true && disks.contains(disk.name) {
            let image = ThinImage(in: try await storage.bytes(of: machine.extents(of: disk.name)))
            guard try await image.snapshots().isEmpty else {
                throw error(.refused, "Disk \(disk.name) of \(machine.name) has snapshots, which would be lost. Delete them first.")
            }
            let needed = ThinRoom.first(for: disk.byteCount, used: try await image.neededByteCount())
            if needed < machine.room(of: disk.name) { sizes[disk.name] = needed }
        }
        return sizes
    }

    private func copyStopped(
        _ disks: Set<String>, of machine: VirtualMachine, compacting: Set<String>, _ progress: DiskProgress
    ) async throws {
        for disk in disks.sorted() {
            guard let move = machine.moves?[disk] else { continue }
            let source = try await storage.bytes(of: machine.extents(of: disk))
            if compacting.contains(disk), let byteCount = machine.definition.disks.first(where: { $0.name == disk })?.byteCount {
                let target = ThinImage(in: try await storage.bytes(of: move.extents))
                try await target.make(byteCount: byteCount, in: configuration.directories.state)
                try await ThinImage(in: source).write(to: target) { progress.advance(to: $0) }
                progress.endStep(of: source.byteCount)
                continue
            }
            let target = try await storage.bytes(of: move.extents, byteCount: source.byteCount).finishingWrites
            try await target.copy(source, isBlank: false) { progress.advance(to: $0) }
            try await target.synchronize()
            progress.endStep(of: source.byteCount)
        }
    }

    /// Ends what is under way, or was: nothing is copied from then on, and the room that a disk does not lie in goes back. Safe to repeat.
    func endMoves() async throws {
        guard let moves = stored.machine.moves else { return }
        let (disks, id) = (Set(moves.keys), stored.machine.definition.id)
        if let copy = copies.detachedDisks {
            copy.cancel()
            // The move that started the copy reports its error.
            _ = await copy.result
            copies.detachedDisks = nil
        }
        if let local {
            try await open(disks, of: stored.machine, local, areCopied: false)
        } else if let process = unreachableProcess {
            throw error(.refused, silence(of: process))
        } else {
            try await storage.endCopies(of: id)
        }
        // Another machine may have that room next.
        try await storage.awaitEndOfCopies(of: disks, id)
        guard let tidy = try await allocator.change(.tidy(machine: name)).machine else { return }
        try update { $0.machine = tidy }
        local?.noteFollowed(tidy)
    }

    /// As ``endMoves()``, for moves that are over or were interrupted: by the end of this service, of the machine, or of the node that it was on.
    func clearAwayMoves() async {
        do { try await endMoves() } catch {
            // ``tidyRoom(_:)`` finds it again.
            logger.info("failed to clean up a disk move, will retry later", metadata: ["vm": "\(name)", "reason": "\(error)"])
        }
    }

    /// Has a machine that runs use its disks as the configuration says they lie.
    private func open(_ disks: Set<String>, of machine: VirtualMachine, _ local: LocalMachine, areCopied: Bool) async throws {
        let images = await registry.state?.images ?? [:]
        let attachments = try await storage.attachments(of: machine, for: local.process.user, images: images, areCopied: areCopied)
        try await local.reopen(disks, of: machine, attachments.disks)
        if disks.contains(VirtualMachine.firmwareVariablesName), machine.definition.firmware == .uefi,
            let variables = attachments.firmwareVariables
        {
            try await local.reopenFirmwareVariables(variables, logger: logger)
        }
    }
}

extension StorageAccess {
    /// Waits until the data path has brought disks' new places up to date.
    ///
    /// - Parameter progress: Bytes of all of them.
    func awaitCopies(of disks: Set<String>, _ machine: VirtualMachine, progress: (UInt64) -> Void) async throws {
        let names = disks.map { DataPathFolder.exportName(machine.definition.id, disk: $0) }
        let whole = disks.reduce(0) { $0 + (machine.exportedByteCount(of: $1) ?? 0) }
        // The data path may be starting anew; QEMU finds it again within a second.
        var end = ContinuousClock.now + .seconds(60)
        while true {
            let copies = try await copies(of: names)
            if let problem = copies.lazy.compactMap(\.problem).first {
                throw APIError(.failed, "Failed to copy the disks: \(problem).", node: name)
            }
            let done = copies.reduce(0) { $0 + $1.byteCount }
            progress(done)
            // Each says the last byte only when the rest is durable.
            if copies.count == names.count, done == whole { return }
            if copies.count == names.count {
                end = .now + .seconds(60)
            } else if ContinuousClock.now > end {
                throw APIError(.failed, "The data path on \(name) did not start copying the disks. Check the apus-diskd log.", node: name)
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Waits until nothing that was copied can be written any more.
    func awaitEndOfCopies(of disks: Set<String>, _ machine: UUID) async throws {
        let names = disks.map { DataPathFolder.exportName(machine, disk: $0) }
        let end = ContinuousClock.now + .seconds(30)
        while try await !copies(of: names).isEmpty {
            guard ContinuousClock.now < end else {
                throw APIError(.timeout, "Timed out waiting for the data path on \(name) to stop copying.", node: name)
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    /// What the data path says of those that it copies.
    private func copies(of names: [String]) async throws -> [DataPathStatus.Export.Copy] {
        guard let link = try await servedLink() else { throw APIError(.failed, "\(name) has no data path.", node: name) }
        return (link.session.status.exports ?? []).filter { names.contains($0.name) }.compactMap(\.copy)
    }
}

extension VirtualMachine {
    /// The size of the export through which a running QEMU uses a disk or the UEFI variables; nil if it does not use them.
    fileprivate func exportedByteCount(of name: String) -> UInt64? {
        if name == Self.firmwareVariablesName { return definition.firmware == .uefi ? room(of: name) : nil }
        return definition.disks.first { $0.name == name }.map { $0.isThin == true ? room(of: name) : $0.byteCount }
    }
}
