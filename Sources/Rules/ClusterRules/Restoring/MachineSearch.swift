import ClusterModel
import Foundation

/// Looks for the disks of machines on the volumes.
struct MachineSearch {
    enum Obstacle: Error, Hashable {
        /// Labels of volumes that are not there.
        case missing([String])
        /// Why it is not certain that the disks are the machine's: a part of a sentence.
        case uncertain(String)
    }

    private let backup: ClusterBackup
    private let volumes: FoundVolumes
    private let state: ClusterState
    /// Every machine of the backup, deleted ones too, whose ownership record is still there.
    private let living: [VirtualMachine]
    /// Somebody may have made machines since the backup, with names that were free then.
    private let mayHaveNewcomers: Bool

    init(_ backup: ClusterBackup, _ volumes: FoundVolumes, _ state: ClusterState) {
        self.backup = backup
        self.volumes = volumes
        self.state = state
        let all = backup.machines.map(\.machine) + backup.deletedMachines.map(\.machine)
        living = all.filter { Self.record(of: $0, volumes)?.vmID == $0.definition.id }.map(volumes.place)
        let known = Set(all.map(\.definition.id) + state.machines.values.map(\.machine.definition.id))
        mayHaveNewcomers =
            !volumes.missing.isEmpty || volumes.readings.contains { !$0.unreadable.isEmpty }
            || volumes.readings.flatMap(\.owners.values).contains { !known.contains($0.vmID) }
    }

    private static func record(of machine: VirtualMachine, _ volumes: FoundVolumes) -> OwnershipRecord? {
        volumes.volume(formerlyOn: machine.ownershipSlot.disk)?.owners[machine.ownershipSlot.index]
    }

    func isPresent(_ id: UUID) -> Bool {
        state.machines.values.contains { $0.machine.definition.id == id }
            || state.deletedMachines?.contains { $0.machine.definition.id == id } == true
    }

    func find(_ former: ClusterMachine) -> Result<ClusterMachine, Obstacle> {
        do throws(Obstacle) { return .success(try locate(former)) } catch { return .failure(error) }
    }

    private func locate(_ former: ClusterMachine) throws(Obstacle) -> ClusterMachine {
        let machine = former.machine
        let disks = machine.disks
        let missing = Set(disks.compactMap { volumes.missing[$0] }).sorted()
        guard missing.isEmpty else { throw .missing(missing) }
        guard disks.allSatisfy({ volumes.volume(formerlyOn: $0) != nil }) else {
            throw .uncertain("the backup does not record the location of its disks")
        }
        guard !machine.isIncomplete else { throw .uncertain("it was being created or deleted at the time of the backup") }
        guard machine.reverting == nil, machine.moves?.values.allSatisfy(\.isDone) ?? true else {
            throw .uncertain("its disks were being moved or reverted at the time of the backup")
        }
        // The space may have been erased and reused since then.
        guard machine.erasure == nil, machine.unerasedExtents.isEmpty else {
            throw .uncertain("it was being encrypted at the time of the backup")
        }
        guard state.machines[former.name] == nil else { throw .uncertain("this cluster has another VM with the same name") }
        let record = try record(of: machine)

        var found = former
        found.machine = volumes.place(of: machine)
        // It may have become whole after the backup.
        found.machine.partialSnapshot = nil
        // The guest may have run since the backup. The owner frees the memory images that still exist.
        (found.savedState, found.snapshots, found.isPaused) = (nil, nil, nil)
        for (disk, extent) in found.machine.extents.sorted(by: { $0.key < $1.key }) {
            if disk == VirtualMachine.journalName {
                // A journal may have returned its last extents since the backup.
                let present = Set(volumes.rooms(named: VirtualMachine.extentName(former.name, disk)).map(\.named.extent))
                found.machine.place(disk, at: [extent] + found.machine.extents(of: disk).dropFirst().prefix(while: present.contains))
            }
            if disk == VirtualMachine.journalName, !former.isStandby {
                // A primary frees its journal, and does not need it to run.
                do { try follow(disk, of: &found) } catch {
                    found.machine.place(disk, at: [])
                    (found.machine.hasJournal, found.uncommittedFailover) = (false, nil)
                }
            } else if !disk.hasPrefix(MemoryImage.extentPrefix) {
                try follow(disk, of: &found)
            } else if !volumes.rooms(named: VirtualMachine.extentName(former.name, disk)).contains(where: { $0.named.extent == extent }) {
                found.machine.place(disk, at: [])
            }
        }
        if let variables = found.machine.firmwareVariables {
            let name = VirtualMachine.extentName(former.name, VirtualMachine.firmwareVariablesName)
            guard volumes.rooms(named: name).contains(where: { $0.named.extent == variables }) else {
                throw .uncertain("its UEFI variables are no longer at the recorded location")
            }
        }
        if found.machine.moves?.isEmpty == true { found.machine.moves = nil }
        found.epoch = max(record.epoch, former.epoch) + RestorePlan.epochStep
        return found
    }

    private func record(of machine: VirtualMachine) throws(Obstacle) -> OwnershipRecord {
        if let record = Self.record(of: machine, volumes) {
            guard record.vmID == machine.definition.id else { throw .uncertain("it was deleted after the backup") }
            return record
        }
        let isUnreadable =
            volumes.volume(formerlyOn: machine.ownershipSlot.disk)?.unreadable.contains(machine.ownershipSlot.index) == true
        throw .uncertain(isUnreadable ? "its ownership record cannot be read" : "it was deleted after the backup")
    }

    /// Finds all that a disk has now.
    private func follow(_ disk: String, of found: inout ClusterMachine) throws(Obstacle) {
        let own = found.machine.extents(of: disk)
        let name = VirtualMachine.extentName(found.name, disk)
        var more = volumes.rooms(named: name)
        let known = more.filter { own.contains($0.named.extent) }
        guard known.count == own.count else {
            throw .uncertain(
                "its disk \(disk) is not at the recorded location: the disk was moved, the VM was renamed, or the space was reused")
        }
        more.removeAll { own.contains($0.named.extent) }
        // A guest can write its own LUKS header to an unencrypted disk, so only a missing header is conclusive.
        if found.machine.encryption != nil, found.machine.storedDisk(disk) != nil,
            known.contains(where: { $0.named.extent == own.first && !$0.isEncrypted })
        {
            throw .uncertain("its disk \(disk) is no longer encrypted")
        }
        // What it left behind when it was moved is taken back as soon as the machine is there, if nobody else has it.
        if let former = found.machine.moves?[disk]?.extents {
            if former.allSatisfy({ extent in more.contains { $0.named.extent == extent } }) {
                more.removeAll { former.contains($0.named.extent) }
            } else {
                found.machine.moves?[disk] = nil
            }
        }
        let id = found.machine.definition.id
        // A machine that was deleted before one of the same name was made.
        let namesakes = living.filter { VirtualMachine.extentName($0.name, disk) == name && $0.definition.id != id }.flatMap {
            $0.extents(of: disk)
        }
        more.removeAll { namesakes.contains($0.named.extent) }
        guard !more.isEmpty else { return }

        let isThin = (found.machine.definition.disks + (found.machine.detached ?? [])).first { $0.name == disk }?.isThin == true
        let others = living.filter { $0.definition.id != id }.flatMap(\.allExtents)
        let isOwn =
            more.allSatisfy { $0.named.extent.disk == own.last?.disk && !others.contains($0.named.extent) }
            // A new image belongs to another VM, or to a thick disk that a site failover has converted.
            && !more.contains { $0.beginsImage || $0.isEncrypted } && (isThin || !mayHaveNewcomers)
        guard isOwn, let grown = Self.inOrder(more, after: known) else {
            throw .uncertain("either its disk \(disk) has grown since the backup, or another VM has the same name")
        }
        found.machine.moreExtents = found.machine.moreExtents ?? [:]
        found.machine.moreExtents?[disk, default: []] += grown
        guard !isThin else { return }
        let room = found.machine.room(of: disk)
        for index in found.machine.definition.disks.indices where found.machine.definition.disks[index].name == disk {
            found.machine.definition.disks[index].byteCount = max(found.machine.definition.disks[index].byteCount, room)
        }
    }

    /// - Returns: nil where the order in which a disk got its room is not known.
    private static func inOrder(_ more: [VolumeReading.Room], after known: [VolumeReading.Room]) -> [Extent]? {
        let orders = more.compactMap(\.order)
        guard more.count == 1 || orders.count == more.count else { return nil }
        if let first = orders.min(), let last = known.compactMap(\.order).max(), first < last { return nil }
        return more.sorted { ($0.order ?? 0) < ($1.order ?? 0) }.map(\.named.extent)
    }

    /// What the volumes have and neither the backup nor this cluster knows: whole machines by their names, else disks by theirs.
    func strangers() -> [String] {
        let machines = backup.machines.map(\.machine) + backup.deletedMachines.map(\.machine) + state.machines.values.map(\.machine)
        let known = Set(machines.flatMap(\.namedExtents).map(\.name) + backup.images.keys.map { LibraryImage.extentName($0) })
        let names = Set(machines.map(\.name.rawValue))
        let found = volumes.names.filter { !known.contains($0) && !$0.hasPrefix(LibraryImage.extentPrefix) }.map { name in
            let machine = String(name.prefix { $0 != "/" })
            return names.contains(machine) ? name : machine
        }
        return Set(found).sorted()
    }
}
