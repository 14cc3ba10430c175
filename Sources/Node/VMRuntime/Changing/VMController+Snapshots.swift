import ClusterAPI
import ClusterModel
import DiskImages
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import QEMU
import QMP

/// What machines were at earlier times, as their thin disks keep it.
extension VMController {
    func snapshots() async throws(APIError) -> [MachineSnapshot] {
        try await withOperationLock(for: .copy) { () async throws(APIError) in
            do { return try await list() } catch { throw translate(error, while: "Listing the snapshots of \(name)") }
        }
    }

    func takeSnapshot(_ request: SnapshotRequest) async throws(APIError) -> MachineSnapshot {
        try await withOperationLock(for: .change) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Take the snapshot after the migration.") }
            do {
                let machine = try await finishSnapshots()
                try requireThin(machine)
                if let known = try await list().first(where: { $0.name == request.name }) {
                    let disks = (known.disks ?? []).joined(separator: ", ")
                    throw error(
                        .refused,
                        "\(name) already has a snapshot \(known.name) of \(disks). Choose another name, or delete that snapshot: "
                            + "apus vm snapshot delete \(name) \(known.name)")
                }
                try await makeRoomForSnapshot(machine)
                try await mark(request.name)
                do { try await take(request.name) } catch {
                    // What fails again here is done by ``finishSnapshots()``.
                    do {
                        try await remove(request.name)
                        try await mark(nil)
                    } catch {
                        logger.info(
                            "failed to remove an incomplete snapshot, will retry later", metadata: ["vm": "\(name)", "reason": "\(error)"])
                    }
                    throw error
                }
                try await mark(nil)
                guard let snapshot = try await list().first(where: { $0.name == request.name }) else {
                    throw error(.failed, "The snapshot was taken but cannot be found.")
                }
                return snapshot
            } catch { throw translate(error, while: "Taking a snapshot of \(name)") }
        }
    }

    private func take(_ snapshot: SnapshotName) async throws {
        if let local { return try await local.takeSnapshot(snapshot.rawValue) }
        let machine = stored.machine
        for disk in machine.definition.disks { try await image(of: disk.name, machine).takeSnapshot(snapshot.rawValue) }
    }

    func deleteSnapshot(_ snapshot: SnapshotName) async throws(APIError) {
        try await withOperationLock(for: .change) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Delete the snapshot after the migration.") }
            do {
                // Of one that was half made nothing is left then, which is what is wanted.
                let isPartial = stored.machine.partialSnapshot == snapshot
                _ = try await finishSnapshots()
                guard try await pieces().contains(where: { $0.snapshot == snapshot }) else {
                    if isPartial { return }
                    throw unknown(snapshot)
                }
                try await mark(snapshot)
                try await remove(snapshot)
                try await mark(nil)
            } catch { throw translate(error, while: "Deleting a snapshot of \(name)") }
        }
    }

    func revert(to snapshot: SnapshotName) async throws(APIError) {
        try await withOperationLock(for: .change) { () async throws(APIError) in
            guard local == nil else { throw error(.refused, "\(name) is not stopped. Stop it first with: apus vm stop \(name)") }
            do {
                var machine = try await finishSnapshots()
                guard let kept = try await list().first(where: { $0.name == snapshot }) else { throw unknown(snapshot) }
                guard machine.definition.disks.contains(where: { kept.disks?.contains($0.name) == true }) else {
                    throw error(
                        .refused,
                        "\(name) no longer has any disk of snapshot \(snapshot). First add one of the disks again with its original "
                            + "size: apus vm set \(name) disk.\(kept.disks?.first ?? "root")=SIZE,thin")
                }
                // The configuration has it first: with some disks reverted and some not, no node may start the machine.
                machine.reverting = snapshot
                try await settle(machine)
                _ = try await finishReverting()
                recordEvent(
                    name,
                    (["\(name) was reverted to snapshot \(snapshot)."] + [kept.remark(for: machine)].compactMap(\.self))
                        .joined(separator: " "))
            } catch { throw translate(error, while: "Reverting \(name)") }
        }
    }

    // MARK: What was interrupted

    /// Removes what broke off, also of a machine that nobody gives orders for.
    func finishInterrupted() async {
        guard stored.machine.partialSnapshot != nil, stored.machine.isIncomplete != true, queue.lock.isFree, !isMigrating else { return }
        do throws(APIError) {
            try await withOperationLock(for: .change) { () async throws(APIError) in
                do { _ = try await finishSnapshots() } catch { throw translate(error, while: "Removing an incomplete snapshot") }
            }
        } catch { logger.info("cannot remove an incomplete snapshot yet", metadata: ["vm": "\(name)", "reason": "\(error)"]) }
    }

    /// Removes a snapshot that some disks have and others do not, and ends a revert. Safe to repeat.
    ///
    /// - Returns: The machine as it is then.
    func finishSnapshots() async throws -> VirtualMachine {
        if let partial = stored.machine.partialSnapshot {
            try await remove(partial)
            try await mark(nil)
        }
        return try await finishReverting()
    }

    /// Ends a revert that was interrupted. Safe to repeat.
    ///
    /// - Returns: The machine as it is then.
    func finishReverting() async throws -> VirtualMachine {
        var machine = stored.machine
        guard let snapshot = machine.reverting, local == nil else { return machine }
        guard let kept = try await list().first(where: { $0.name == snapshot }) else {
            throw error(.failed, "\(machine.name) is being reverted to snapshot \(snapshot), but none of its disks contains that snapshot.")
        }
        // Others came later, or were taken out: nothing of them is lost.
        for disk in machine.definition.disks where kept.disks?.contains(disk.name) == true {
            try await image(of: disk.name, machine).revert(to: snapshot.rawValue)
        }
        machine.reverting = nil
        try await settle(machine)
        return machine
    }

    /// Says in the configuration that a snapshot is on some disks only, so that whoever owns the machine next removes it; nil when there is none.
    ///
    /// While a node of an older version is there, nobody can say it. What breaks off then is listed with the disks that have it.
    private func mark(_ snapshot: SnapshotName?) async throws {
        var machine = stored.machine
        guard machine.partialSnapshot != snapshot, await registry.state?.hasLevel(6) == true else { return }
        machine.partialSnapshot = snapshot
        try await settle(machine)
    }

    // MARK: On the disks

    private func list() async throws -> [MachineSnapshot] {
        let partial = stored.machine.partialSnapshot
        return MachineSnapshot.all(of: try await pieces().filter { $0.snapshot != partial })
    }

    private func pieces() async throws -> [SnapshotPiece] {
        var found = try await local?.snapshots() ?? [:]
        let machine = stored.machine
        for disk in try await restingDisks(of: machine, local) { found[disk] = try await image(of: disk, machine).snapshots() }
        return found.flatMap { disk, snapshots in
            snapshots.compactMap { snapshot in
                (try? SnapshotName(snapshot.name)).map { SnapshotPiece(disk: disk, snapshot: $0, takenAt: snapshot.takenAt) }
            }
        }
    }

    private func remove(_ snapshot: SnapshotName) async throws {
        try await local?.deleteSnapshot(snapshot.rawValue)
        let machine = stored.machine
        for disk in try await restingDisks(of: machine, local) { try await image(of: disk, machine).deleteSnapshot(snapshot.rawValue) }
    }

    /// The thin disks that no QEMU has open, also those that were taken out of the machine.
    private func restingDisks(of machine: VirtualMachine, _ local: LocalMachine?) async throws -> [String] {
        let open = await local?.thinDisks.map(\.disk.name) ?? []
        let others = (machine.definition.disks + (machine.detached ?? [])).filter { $0.isThin == true && !open.contains($0.name) }
        // An image that somebody writes is touched by nobody else.
        if !others.isEmpty, let local, try await local.hasStrangeDisks() {
            throw error(
                .refused,
                "The guest of \(machine.name) still uses a disk that was removed. "
                    + "Unmount the disk in the guest and try again, or stop the VM first."
            )
        }
        return others.map(\.name)
    }

    private func image(of disk: String, _ machine: VirtualMachine) async throws -> ThinImage {
        ThinImage(in: try await storage.bytes(of: machine.extents(of: disk)))
    }

    /// A disk that has all it could need without snapshots gets more: what its guest changes is written beside what the snapshot keeps.
    private func makeRoomForSnapshot(_ machine: VirtualMachine) async throws {
        var more: [String: UInt64] = [:]
        for disk in machine.definition.disks {
            let room = machine.room(of: disk.name)
            if room == ThinRoom.most(for: disk.byteCount) { more[disk.name] = ThinRoom.next(after: room, for: disk.byteCount) }
        }
        guard !more.isEmpty, let larger = try await allocator.change(.extend(machine: machine.name, disks: more)).machine else { return }
        try update { $0.machine = larger }
        try await followDefinition()
    }

    private func requireThin(_ machine: VirtualMachine) throws(APIError) {
        let thick = machine.definition.disks.filter { $0.isThin != true }.map(\.name)
        guard thick.isEmpty, !machine.definition.disks.isEmpty else {
            throw error(
                .refused,
                thick.isEmpty
                    ? "\(machine.name) has no disk."
                    : "\(machine.name) has thick disks, which do not support snapshots: \(thick.joined(separator: ", ")). "
                        + "Back it up instead: apus vm backup \(machine.name) DIRECTORY")
        }
    }

    private func unknown(_ snapshot: SnapshotName) -> APIError {
        error(.notFound, "\(name) has no snapshot \(snapshot). See: apus vm snapshot list \(name)")
    }
}

extension LocalMachine {
    /// Of each thin disk, by its name.
    func snapshots() async throws -> [String: [ThinImage.Snapshot]] {
        let nodes = try await monitor.execute(.queryNamedBlockNodes)
        let found = thinDisks.map { thin in
            let snapshots = nodes.first { $0.nodeName == thin.node }?.image.snapshots ?? []
            return (
                thin.disk.name,
                snapshots.map { ThinImage.Snapshot(name: $0.name, takenAt: Date(timeIntervalSince1970: Double($0.seconds))) }
            )
        }
        return Dictionary(found) { $1 }
    }

    /// Whether QEMU has disks open that are not the machine's: its guest did not let go of them.
    func hasStrangeDisks() async throws -> Bool {
        let known = machine.definition.diskPorts.map(MachineDevice.diskID)
        let nodes = try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
        return nodes.contains { $0.wholeMatch(of: /disk[0-9]+/) != nil && !known.contains($0) }
    }

    /// Of all disks at one moment.
    func takeSnapshot(_ name: String) async throws {
        try await monitor.execute(.takeSnapshot(name, of: thinDisks.map(\.node)))
        // From now on a disk may need more than it holds.
        note(.room, isMet: false)
    }

    /// Deletes all of that name. Safe to repeat.
    func deleteSnapshot(_ name: String) async throws {
        let known = try await snapshots()
        for thin in thinDisks {
            for _ in known[thin.disk.name]?.filter({ $0.name == name }) ?? [] {
                try await monitor.execute(.deleteSnapshot(name, of: thin.node))
            }
        }
    }
}
