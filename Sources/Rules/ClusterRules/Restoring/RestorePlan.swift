import ClusterModel
import Foundation

/// What of a backup a cluster can have, by what the volumes say now.
///
/// The backup may be older than they are. A machine comes back only where the volumes prove that its disks are its own and whole: its
/// ownership record is there, and every extent of its name is one that it had, or one by which it has grown since.
public struct RestorePlan: Hashable, Sendable {
    /// Volumes that the cluster does not have yet.
    public var disks: [ClusterDisk] = []
    public var images: [ImageName: LibraryImage] = [:]
    /// Under an epoch that is beyond all that the former cluster can reach. ``ClusterMachine/desired`` is what was wanted of each then.
    public var machines: [ClusterMachine] = []
    public var deletedMachines: [ClusterMachine] = []
    /// Machines whose volumes are not there, by the volumes' labels.
    public var waiting: [String: [VMName]] = [:]
    /// Machines that are not restored, each with the reason: a part of a sentence.
    public var left: [VMName: String] = [:]
    /// Of every volume that was found again, by its disk.
    public var labels: [DiskID: String] = [:]
    /// What the volumes have and the backup does not know: machines, and disks of machines.
    public var onlyOnDisks: [String] = []

    /// A former node that comes back would take a record in its own name for its own, and follow it one epoch at a time.
    public static let epochStep: UInt64 = 1 << 32

    public var isEmpty: Bool { disks.isEmpty && images.isEmpty && machines.isEmpty && deletedMachines.isEmpty }

    /// - Parameters:
    ///   - readings: Of every volume that is seen.
    ///   - state: Of the cluster that is to have the machines.
    public init(_ backup: ClusterBackup, readings: [VolumeReading], in state: ClusterState) {
        let volumes = FoundVolumes(backup, readings)
        for disk in backup.disks {
            guard let reading = volumes.volume(formerlyOn: disk.id), state.disks[reading.disk] == nil else { continue }
            var found = ClusterDisk(
                id: reading.disk, use: .clusterSharedVolume(id: reading.id, label: reading.label), addedAt: disk.addedAt)
            found.requiresEncryption = disk.requiresEncryption
            disks.append(found)
        }
        labels = Dictionary(volumes.readings.map { ($0.disk, $0.label) }) { first, _ in first }
        findImages(backup, volumes, state)
        let search = MachineSearch(backup, volumes, state)
        var probe = state
        for former in backup.machines {
            add(former, search, &probe) { $0.machines.append($1) }
        }
        // Whoever owned a deleted one is of no account.
        for former in backup.deletedMachines {
            guard let owner = backup.nodes.first?.id else { break }
            var machine = ClusterMachine(
                machine: former.machine, owner: owner, epoch: former.epoch, desired: .stopped, policy: former.policy)
            (machine.replication, machine.demotions) = (former.replication, former.demotions)
            machine.uncommittedFailover = former.uncommittedFailover
            add(machine, search, &probe) { $0.deletedMachines.append($1) }
        }
        onlyOnDisks = search.strangers()
    }

    /// Removes a VM or a deleted VM from the plan.
    ///
    /// - Parameter reason: A part of a sentence.
    public mutating func exclude(_ vm: ClusterMachine, because reason: String) {
        let id = vm.machine.definition.id
        // A deleted VM can have the name of a VM that is restored.
        let isDeleted = deletedMachines.contains { $0.machine.definition.id == id }
        machines.removeAll { $0.machine.definition.id == id }
        deletedMachines.removeAll { $0.machine.definition.id == id }
        left[vm.name] = isDeleted ? left[vm.name] ?? "the deleted VM of this name: \(reason)" : reason
    }

    private mutating func add(
        _ former: ClusterMachine, _ search: MachineSearch, _ probe: inout ClusterState, to list: (inout Self, ClusterMachine) -> Void
    ) {
        guard !search.isPresent(former.machine.definition.id) else { return }
        switch search.find(former) {
        case .success(var machine):
            adapt(&machine, to: probe)
            guard !probe.isRoomTaken(of: machine.machine) else {
                left[former.name] = "another VM of this cluster uses its disk space"
                return
            }
            // So that no later one gets the same room or slot.
            probe.deletedMachines =
                (probe.deletedMachines ?? []) + [
                    DeletedMachine(
                        machine: machine.machine, epoch: machine.epoch, policy: nil, deletedAt: WallTime(milliseconds: 0), deletedBy: nil)
                ]
            list(&self, machine)
        case .failure(.missing(let labels)): for label in labels { waiting[label, default: []].append(former.name) }
        case .failure(.uncertain(let reason)): left[former.name] = reason
        }
    }

    /// Nodes and images that are not there any more leave no trace.
    private func adapt(_ machine: inout ClusterMachine, to state: ClusterState) {
        machine.policy?.forget { state.node(named: $0) == nil }
        func isGone(_ image: ImageName) -> Bool { images[image] == nil && !state.isInsertable(image) }
        machine.machine.definition.emptyDrives(where: isGone)
        machine.planned?.emptyDrives(where: isGone)
        (machine.problem, machine.failovers, machine.drainedFrom, machine.isReturning) = (nil, nil, nil, false)
        (machine.arrival, machine.pendingStart) = (nil, nil)
    }

    private mutating func findImages(_ backup: ClusterBackup, _ volumes: FoundVolumes, _ state: ClusterState) {
        for (name, image) in backup.images where image.digest != nil && state.images?[name] == nil {
            var image = image
            image.extent = volumes.place(of: image.extent)
            let rooms = volumes.rooms(named: LibraryImage.extentName(name))
            if rooms.map(\.named.extent) == [image.extent] { images[name] = image }
        }
    }
}

extension ClusterBackup {
    /// The command that deletes a VM of ``RestorePlan/deletedMachines`` again after it was added.
    ///
    /// Replaced disks keep the link to their VM, so that the VM is not encrypted while they have its data in plaintext.
    public func deletion(of vm: ClusterMachine) -> ClusterCommand {
        let (id, deletion) = (vm.machine.definition.id, ClusterCommand.shelveMachine(machine: vm.name, epoch: vm.epoch))
        guard let former = deletedMachines.first(where: { $0.machine.definition.id == id }), former.isReplacedByRestore else {
            return deletion
        }
        // Before level 26, only the name identifies the VM.
        let original = former.originalID ?? machines.first { $0.name == vm.name }?.machine.definition.id
        return .transaction(commands: [deletion, .changeRetention(change: .markReplaced(vm: id, original: original))], preconditions: [])
    }
}
