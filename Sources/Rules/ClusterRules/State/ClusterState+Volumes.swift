import ClusterModel
import Foundation

/// The commands that drain a volume (decision 0045).
extension ClusterState {
    mutating func changeVolume(_ change: VolumeChange, at place: CommandPlace) throws(CommandRejection) {
        switch change {
        case .setDraining(let disk, let isDraining):
            guard let label = volumes[disk] else { throw .unknownDisk(disk) }
            guard isDraining != (disks[disk]?.isDraining == true) else { return }
            disks[disk]?.isDraining = isDraining
            recordEvent(isDraining ? .volumeDraining : .volumeResumed, with: ["volume": label], at: place)
        case .moveOwnership(let id, let epoch, let slot): try moveOwnership(of: id, epoch: epoch, to: slot)
        case .beginTransfer(let transfer): try begin(transfer)
        case .commitTransfer(let id): try commitTransfer(id)
        case .addBackend(let disk, let backend): try addBackend(backend, as: disk, at: place)
        case .updateImage(let disk, let image): try updateImage(image, of: disk, at: place)
        case .moveLocalDisk(let disk, let path): try moveLocalDisk(disk, to: path, at: place)
        case .removeBackend(let disk): try removeBackend(disk, at: place)
        case .endTransfer(let id):
            scheduleDiscard(of: transfer(id)?.extents.map(\.extent) ?? [])
            transfers?.removeAll { $0.id == id }
            if transfers?.isEmpty == true { transfers = nil }
        }
    }

    /// A VM, or a deleted VM that can be undeleted, with its ownership epoch.
    public func storedVM(_ id: UUID) -> (machine: VirtualMachine, epoch: UInt64)? {
        if let live = machines.values.first(where: { $0.machine.definition.id == id }) { return (live.machine, live.epoch) }
        return deletedIndex(of: id).flatMap { deletedMachines?[$0] }.map { ($0.machine, $0.epoch) }
    }

    private func deletedIndex(of id: UUID) -> Int? {
        deletedMachines?.firstIndex { $0.machine.definition.id == id && !$0.isDiscarded }
    }

    private mutating func moveOwnership(of id: UUID, epoch: UInt64, to slot: OwnershipSlot) throws(CommandRejection) {
        guard volumes[slot.disk] != nil else { throw .unknownDisk(slot.disk) }
        guard let (machine, current) = storedVM(id) else { throw .notRestorable }
        guard epoch == current else { throw .staleEpoch(machine.name, proposed: epoch, current: current) }
        guard !room(on: slot.disk, besides: id).slots.contains(slot.index) else {
            throw .invalidSetting("Ownership slot \(slot.index) of \(slot.disk) belongs to another VM.")
        }
        if machines[machine.name]?.machine.definition.id == id {
            machines[machine.name]?.machine.ownershipSlot = slot
        } else if let index = deletedIndex(of: id) {
            deletedMachines?[index].machine.ownershipSlot = slot
        }
    }

    // MARK: Transfers

    /// The space that transfers hold.
    public var transferExtents: [NamedExtent] { (transfers ?? []).flatMap(\.extents) }

    /// The transfer with this ID, unless it has ended.
    public func transfer(_ id: UUID) -> ExtentTransfer? { transfers?.first { $0.id == id } }

    /// The current location of the data; empty if it was removed or changed.
    public func extents(of subject: ExtentTransfer.Subject) -> [NamedExtent] {
        switch subject {
        case .image(let name, let digest):
            guard let image = images?[name], image.digest == digest else { return [] }
            return [NamedExtent(name: LibraryImage.extentName(name), extent: image.extent)]
        case .deletedDisk(let id, let epoch, let disk):
            // Undeleting a VM raises its epoch.
            guard let index = deletedIndex(of: id), let deleted = deletedMachines?[index], deleted.epoch == epoch else { return [] }
            return deleted.machine.extents(of: disk).map {
                NamedExtent(name: VirtualMachine.extentName(deleted.machine.name, disk), extent: $0)
            }
        }
    }

    private mutating func begin(_ new: ExtentTransfer) throws(CommandRejection) {
        _ = try member(new.node)
        guard new.extents.count == 1, let extent = new.extents.first?.extent, !new.isCommitted,
            transfers?.contains(where: { $0.id == new.id || $0.subject == new.subject }) != true
        else { throw .invalidSetting("The data is already being moved.") }
        guard volumes[extent.disk] != nil else { throw .unknownDisk(extent.disk) }
        guard !isAllocated(extent) else { throw .invalidSetting("The space on \(extent.disk) is already allocated.") }
        transfers = (transfers ?? []) + [new]
    }

    private mutating func commitTransfer(_ id: UUID) throws(CommandRejection) {
        guard let index = transfers?.firstIndex(where: { $0.id == id }), let transfer = transfers?[index] else {
            throw .invalidSetting("The transfer was canceled.")
        }
        guard !transfer.isCommitted else { return }
        let (old, new) = (extents(of: transfer.subject), transfer.extents.map(\.extent))
        guard !old.isEmpty else { throw .invalidSetting("The data was changed or removed while it was copied.") }
        switch transfer.subject {
        case .image(let name, _): images?[name]?.extent = new[0]
        case .deletedDisk(let machine, _, let disk):
            if let deleted = deletedIndex(of: machine) { deletedMachines?[deleted].machine.place(disk, at: new) }
        }
        transfers?[index].extents = old
        transfers?[index].isCommitted = true
    }
}
