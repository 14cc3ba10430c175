import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import VMMigration
import VMProcess

/// Creates, lists, deletes and reverts the snapshots of a VM. They are stored in its thin disks, and their descriptions and
/// memory images are recorded in the log.
package enum Snapshots {
    /// Lists the snapshots without the lock, so that it neither waits for an operation nor disturbs one.
    package static func all(_ vm: isolated some VMHandle) async throws(APIError) -> [MachineSnapshot] {
        // Replication may be writing to the images. It leaves those of a superseded VM alone until the failback makes it a replica.
        if let entry = await vm.registry.state?.machines[vm.name], entry.isStandby, entry.replication?.role != .superseded { return [] }
        for _ in 0..<10 {
            let (machine, local) = (vm.stored.machine, vm.local)
            if machine.isIncomplete { return [] }
            let result = await Result { () async throws in try await list(vm) }
            // An operation may have changed or moved the images during the read.
            guard vm.stored.machine == machine, vm.local === local else { continue }
            return try result.mapError { vm.translate($0, while: "Listing the snapshots of \(vm.name)") }.get()
        }
        throw vm.error(.busy, "The disks of \(vm.name) kept changing while its snapshots were listed. Try again.")
    }

    /// Predicts the pause of the guest when a snapshot is created or deleted. It needs neither the lock nor QEMU.
    static func estimate(_ vm: isolated some VMHandle) async throws(APIError) -> SnapshotEstimate {
        let machine = vm.stored.machine
        var pause = Duration.zero
        do {
            for disk in machine.definition.disks where disk.isThin == true && vm.local != nil {
                let image = try await vm.storage.openImage(of: disk.name, in: machine)
                pause += try await machine.snapshotCost(of: disk).pause(tables: image.tableCount(), latency: image.tableLatency())
            }
        } catch { throw vm.translate(error, while: "Estimating the snapshot pause of \(vm.name)") }
        return SnapshotEstimate(pause: pause, of: vm.name)
    }

    static func create(_ vm: isolated some PowerHandle, _ request: SnapshotRequest) async throws(APIError) -> MachineSnapshot {
        try await vm.withOperationLock(for: .snapshot, while: "Taking a snapshot of \(vm.name)") {
            let machine = try await finishSnapshots(vm)
            try requireThin(vm, machine)
            guard request.name.rawValue != UncommittedFailover.snapshotName else {
                throw vm.error(.invalid, "The snapshot name \(request.name) is reserved for site failovers. Choose another name.")
            }
            try await checkDetails(vm, of: request)
            if let known = try await list(vm).first(where: { $0.name == request.name }) {
                let disks = (known.disks ?? []).joined(separator: ", ")
                throw vm.error(
                    .refused,
                    "\(vm.name) already has a snapshot \(known.name) of \(disks). Choose another name, or delete that snapshot: "
                        + "apus vm snapshot delete \(vm.name) \(known.name)")
            }
            try await makeRoomForSnapshot(vm, machine)
            try await mark(vm, request.name)
            var details = SnapshotDetails(description: request.description?.isEmpty == true ? nil : request.description)
            details.displayName = request.displayName
            do {
                if request.includesMemory == true {
                    details.memory = try await takeWithMemory(vm, request.name)
                } else {
                    try await toItsEnd { try await take(vm, request.name) }
                }
            } catch {
                // The lock may be lost to a power-off, or the disks inactive. ``finishInterrupted(_:)`` cleans up.
                if request.includesMemory == true { throw error }
                // What fails again here is done by ``finishSnapshots()``.
                do {
                    try await remove(vm, request.name)
                    try await mark(vm, nil)
                } catch { vm.log("failed to remove an incomplete snapshot, will retry later", error, .info) }
                throw error
            }
            try await record(vm, .addSnapshot(name: request.name, details: details))
            guard let snapshot = try await toItsEnd({ try await list(vm) }).first(where: { $0.name == request.name }) else {
                throw vm.error(.failed, "The snapshot was taken but cannot be found.")
            }
            return snapshot
        }
    }

    private static func checkDetails(_ vm: isolated some VMHandle, of request: SnapshotRequest) async throws(APIError) {
        let hasMemory = request.includesMemory == true
        guard hasMemory || request.description != nil || request.displayName != nil else { return }
        let entry = try await vm.entryForPowerChange()
        if let problem = entry.snapshotProblem(description: request.description, hasMemory: hasMemory, displayName: request.displayName) {
            throw vm.error(.invalid, problem)
        }
        if hasMemory, vm.local?.machine.definition.canBeSaved == false {
            throw vm.error(.refused, VMDefinition.passthroughRefusal(of: vm.name, "save its memory") + " Take the snapshot without memory.")
        }
        if hasMemory, vm.local == nil, entry.savedState == nil {
            throw vm.error(.refused, "\(vm.name) is stopped and has no memory to save. Start it, or take the snapshot without memory.")
        }
    }

    /// Captures the disks and the memory while the guest is stopped. The snapshot of a saved VM shares its image.
    private static func takeWithMemory(_ vm: isolated some PowerHandle, _ snapshot: SnapshotName) async throws -> MemoryImage {
        if let saved = await vm.logEntry?.savedState {
            try await toItsEnd { try await take(vm, snapshot) }
            return saved
        }
        let local = try await vm.requireGuest()
        let image = try await MemoryImages.capture(vm, local) { try await toItsEnd { try await take(vm, snapshot) } }
        try await toItsEnd { try await GuestControl.continueGuest(vm, local) }
        return image
    }

    private static func record(_ vm: isolated some VMHandle, _ change: PowerChange) async throws {
        try await vm.commit(change, basedOn: vm.entryForPowerChange())
    }

    private static func take(_ vm: isolated some VMHandle, _ snapshot: SnapshotName) async throws {
        if let local = vm.local { return try await local.takeSnapshot(snapshot.rawValue) }
        let machine = vm.stored.machine
        for disk in machine.definition.disks { try await vm.storage.openImage(of: disk.name, in: machine).takeSnapshot(snapshot.rawValue) }
    }

    static func delete(_ vm: isolated some VMHandle, _ snapshot: SnapshotName) async throws(APIError) {
        try await vm.withOperationLock(for: .snapshot, while: "Deleting a snapshot of \(vm.name)") {
            try await requireNoFailover(vm, using: snapshot)
            // Of one that was half made nothing is left then, which is what is wanted.
            let isPartial = vm.stored.machine.partialSnapshot == snapshot
            _ = try await finishSnapshots(vm)
            guard try await pieces(vm).contains(where: { $0.snapshot == snapshot }) else {
                if isPartial { return }
                throw unknown(vm, snapshot)
            }
            try await record(vm, .removeSnapshot(name: snapshot))
            try await remove(vm, snapshot)
            do { try await mark(vm, nil) } catch { vm.log("failed to record the deletion of a snapshot, will retry later", error) }
            await MemoryImages.freeUnused(vm)
        }
    }

    /// A VM that is running is powered off, reverted and started again.
    static func revert(_ vm: isolated some PowerHandle, to snapshot: SnapshotName) async throws(APIError) {
        try await vm.withOperationLock(for: .snapshot, while: "Reverting \(vm.name)") {
            try await requireNoFailover(vm, using: snapshot)
            let machine = try await finishSnapshots(vm)
            guard let kept = try await list(vm).first(where: { $0.name == snapshot }) else { throw unknown(vm, snapshot) }
            guard machine.definition.disks.contains(where: { kept.disks?.contains($0.name) == true }) else {
                throw vm.error(
                    .refused,
                    "\(vm.name) no longer has any disk of snapshot \(snapshot). First add one of the disks again with its original "
                        + "size: apus vm set \(vm.name) disk.\(kept.disks?.first ?? "root")=SIZE,thin")
            }
            let refusal = "The revert has begun, and stopping it would leave the disks at different points in time."
            if Job.current?.refuseCancellation(because: refusal) == false { throw CancellationError() }
            let wasRunning = vm.local != nil
            try await vm.endQEMU()
            // The configuration has it first: with some disks reverted and some not, no node may start the machine.
            try await record(vm, .revert(snapshot: snapshot))
            if let remark = kept.remark(for: machine) { vm.recordEvent(vm.name, remark) }
            _ = try await finishReverting(vm)
            if wasRunning { try await vm.boot() }
        }
    }

    private static func requireNoFailover(_ vm: isolated some VMHandle, using snapshot: SnapshotName) async throws(APIError) {
        guard snapshot.rawValue == UncommittedFailover.snapshotName, await vm.logEntry?.uncommittedFailover != nil else { return }
        throw vm.error(
            .refused,
            "Snapshot \(snapshot) holds the recovery points of an uncommitted failover. Select one with "
                + "`apus replica failover \(vm.name) --point ID`, or delete them with: apus replica commit \(vm.name)")
    }

    // MARK: What was interrupted

    /// Removes what broke off, also of a machine that nobody gives orders for.
    static func finishInterrupted(_ vm: isolated some VMHandle) async {
        guard vm.stored.machine.partialSnapshot != nil, !vm.stored.machine.isIncomplete, await vm.obstacle(to: .snapshot) == nil
        else { return }
        do throws(APIError) {
            try await vm.withOperationLock(for: .snapshot, while: "Removing an incomplete snapshot") {
                _ = try await finishSnapshots(vm)
            }
        } catch { vm.log("cannot remove an incomplete snapshot yet", error, .info) }
    }

    /// Removes a snapshot that some disks have and others do not, and ends a revert. Safe to repeat.
    ///
    /// - Returns: The machine as it is then.
    static func finishSnapshots(_ vm: isolated some VMHandle) async throws -> VirtualMachine {
        // The service may have stopped between the log entry that completed a snapshot and its own note of that.
        try await vm.refreshStored()
        if let partial = vm.stored.machine.partialSnapshot {
            try await remove(vm, partial)
            try await mark(vm, nil)
        }
        return try await finishReverting(vm)
    }

    /// Ends a revert that was interrupted. Safe to repeat.
    ///
    /// - Returns: The machine as it is then.
    static func finishReverting(_ vm: isolated some VMHandle) async throws -> VirtualMachine {
        var machine = vm.stored.machine
        guard let snapshot = machine.reverting, vm.local == nil else { return machine }
        guard let kept = try await list(vm).first(where: { $0.name == snapshot }) else {
            throw vm.error(
                .failed, "\(machine.name) is being reverted to snapshot \(snapshot), but none of its disks contains that snapshot.")
        }
        // Others came later, or were taken out: nothing of them is lost.
        for disk in machine.definition.disks where kept.disks?.contains(disk.name) == true {
            try await vm.storage.openImage(of: disk.name, in: machine).revert(to: snapshot.rawValue)
            await vm.tools.departures.pausePoint.wait(at: "disk-reverted")
        }
        machine.reverting = nil
        try await vm.commit(machine)
        return machine
    }

    /// Says in the configuration that a snapshot is on some disks only, so that whoever owns the machine next removes it; nil when there is none.
    private static func mark(_ vm: isolated some VMHandle, _ snapshot: SnapshotName?) async throws {
        var machine = vm.stored.machine
        guard machine.partialSnapshot != snapshot else { return }
        machine.partialSnapshot = snapshot
        try await vm.commit(machine)
    }

    // MARK: On the disks

    private static func list(_ vm: isolated some VMHandle) async throws -> [MachineSnapshot] {
        let partial = vm.stored.machine.partialSnapshot
        let (details, definition) = (await vm.logEntry?.snapshots, vm.stored.machine.definition)
        let duration = vm.stored.machine.storedDisks.map { vm.stored.machine.snapshotCost(of: $0).timeout }.max() ?? .zero
        return MachineSnapshot.all(of: try await pieces(vm).filter { $0.snapshot != partial }, duration: duration).map { snapshot in
            guard let details = details?[snapshot.name.rawValue] else { return snapshot }
            var snapshot = snapshot
            (snapshot.description, snapshot.memoryByteCount) = (details.description, details.memory?.byteCount)
            snapshot.displayName = details.displayName
            let reverted = definition.withHotAdded(details.memory?.hotAdded)
            if let changed = details.memory?.changedHardware(in: reverted), !changed.isEmpty { snapshot.changedHardware = changed }
            return snapshot
        }
    }

    private static func pieces(_ vm: isolated some VMHandle) async throws -> [SnapshotPiece] {
        var found = try await vm.local?.snapshots() ?? [:]
        let machine = vm.stored.machine
        for disk in try await restingDisks(vm, of: machine, vm.local) {
            found[disk] = try await vm.storage.openImage(of: disk, in: machine).snapshots()
        }
        return found.flatMap { disk, snapshots in
            // The internal snapshots of Apus have names that are no identifiers.
            snapshots.filter { (try? SnapshotName($0.name))?.rawValue == $0.name }.map { snapshot in
                SnapshotPiece(disk: disk, snapshot: SnapshotName(unchecked: snapshot.name), takenAt: snapshot.takenAt)
            }
        }
    }

    /// Deletes a snapshot from all disks that have it. The caller holds the operation lock.
    package static func remove(_ vm: isolated some VMHandle, _ snapshot: SnapshotName) async throws {
        // QEMU cannot cancel the deletion, so the lock must be held until it responds again.
        if let local = vm.local { try await toItsEnd { try await local.deleteSnapshot(snapshot.rawValue) } }
        let machine = vm.stored.machine
        for disk in try await restingDisks(vm, of: machine, vm.local) {
            try await vm.storage.openImage(of: disk, in: machine).deleteSnapshot(snapshot.rawValue)
        }
    }

    /// The thin disks that no QEMU has open, also those that were taken out of the machine.
    private static func restingDisks(
        _ vm: isolated some VMHandle, of machine: VirtualMachine, _ local: LocalMachine?
    ) async throws -> [String] {
        let open = await local?.thinDisks.map(\.disk.name) ?? []
        let others = (machine.definition.disks + (machine.detached ?? [])).filter { $0.isThin == true && !open.contains($0.name) }
        // An image that somebody writes is touched by nobody else.
        if !others.isEmpty { try await requireDetachedDisksClosed(vm, local) }
        return others.map(\.name)
    }

    /// Throws if QEMU still has a detached disk open.
    static func requireDetachedDisksClosed(_ vm: isolated some VMHandle, _ local: LocalMachine?) async throws {
        guard let local, try await local.hasStrangeDisks() else { return }
        throw vm.error(
            .refused,
            "The guest of \(vm.name) still uses a disk that was removed. Unmount the disk in the guest and try again, or stop the VM first."
        )
    }

    /// A disk that has all it could need without snapshots gets more: what its guest changes is written beside what the snapshot keeps.
    private static func makeRoomForSnapshot(_ vm: isolated some VMHandle, _ machine: VirtualMachine) async throws {
        var more: [String: UInt64] = [:]
        for disk in machine.definition.disks {
            let room = machine.room(of: disk.name)
            if room == ThinRoom.most(for: disk.byteCount) { more[disk.name] = ThinRoom.next(after: room, for: disk.byteCount) }
        }
        guard !more.isEmpty, let larger = try await vm.allocator.change(.extend(machine: machine.name, disks: more)).machine else { return }
        try vm.update { $0.machine = larger }
        try await vm.followDefinition()
    }

    private static func requireThin(_ vm: isolated some VMHandle, _ machine: VirtualMachine) throws(APIError) {
        let thick = machine.definition.disks.filter { $0.isThin != true }.map(\.name)
        guard thick.isEmpty, !machine.definition.disks.isEmpty else {
            throw vm.error(
                .refused,
                thick.isEmpty
                    ? "\(machine.name) has no disk."
                    : "\(machine.name) has thick disks, which do not support snapshots: \(thick.joined(separator: ", ")). "
                        + "Stop the VM and convert them with: apus vm convert-disks \(machine.name) thin")
        }
    }

    private static func unknown(_ vm: isolated some VMHandle, _ snapshot: SnapshotName) -> APIError {
        vm.error(.notFound, "\(vm.name) has no snapshot \(snapshot). See: apus vm snapshot list \(vm.name)")
    }
}
