import ClusterModel
import Foundation

extension VMDefinition {
    /// An image that is gone leaves its drive empty.
    mutating func emptyDrives(where isGone: (ImageName) -> Bool) {
        for (index, drive) in (cdroms ?? []).enumerated() where drive.image.map(isGone) == true { cdroms?[index].image = nil }
    }
}

/// The images that the cluster keeps.
extension ClusterState {
    /// Whether an image is complete and can be in a CD-ROM drive.
    func isInsertable(_ name: ImageName) -> Bool { images?[name].map { $0.digest != nil && $0.isSparse != true } ?? false }

    /// Makes an image, or changes how far it is: made by a node, whole, or about to go.
    mutating func setImage(_ image: LibraryImage, named name: ImageName, at place: CommandPlace) throws(CommandRejection) {
        guard disks[image.extent.disk] != nil else { throw .unknownDisk(image.extent.disk) }
        if let old = images?[name] {
            guard old.extent == image.extent else { throw .imageNameUsed(name) }
            if image.digest == nil { try checkIsUnused(name) }
        } else {
            try checkRoom(of: image.extent, for: name)
        }
        let wasWhole = images?[name]?.digest != nil
        images = (images ?? [:]).merging([name: image]) { $1 }
        guard image.digest != nil, !wasWhole else { return }
        recordEvent(.imageAdded, with: ["image": name.rawValue, "imageDisplayName": image.displayName?.description], at: place)
    }

    mutating func removeImage(_ name: ImageName, at place: CommandPlace) throws(CommandRejection) {
        guard let image = images?[name] else { throw .unknownImage(name) }
        try checkIsUnused(name)
        scheduleDiscard(of: [image.extent])
        images?[name] = nil
        recordEvent(.imageRemoved, with: ["image": name.rawValue, "imageDisplayName": image.displayName?.description], at: place)
    }

    private func checkIsUnused(_ name: ImageName) throws(CommandRejection) {
        if let user = users(of: name).first { throw .imageInUse(name, by: user) }
    }

    /// Machines with the image in a drive, or about to have it there.
    public func users(of image: ImageName) -> [VMName] {
        machines.values.filter { machine in
            [machine.machine.definition, machine.planned].contains { $0?.cdroms?.contains { $0.image == image } == true }
        }.map(\.name).sorted()
    }

    /// Whatever is in a machine's drives must be there.
    func checkImages(of definition: VMDefinition) throws(CommandRejection) {
        for drive in definition.cdroms ?? [] {
            guard let image = drive.image else { continue }
            if images?[image]?.digest == nil { throw .unknownImage(image) }
            if images?[image]?.isSparse == true {
                throw .invalidSetting(
                    "\(image) is the image of a hard disk and cannot be in a CD-ROM drive. Use it as the source of a disk.")
            }
        }
    }

    // MARK: Room

    private func checkRoom(of extent: Extent, for name: ImageName) throws(CommandRejection) {
        if isAllocated(extent) { throw .imageRoomTaken(name) }
    }

    /// Whether a part of the extent belongs to a VM, a deleted VM, an image, a transfer or a lease.
    public func isAllocated(_ extent: Extent) -> Bool {
        isLeased(extent) || room(on: extent.disk, besides: nil).extents.contains { $0.extent.overlaps(extent) }
    }

    /// What belongs to no machine that is there may belong to one that was deleted, or to an image.
    func checkKeptRoom(of machine: VirtualMachine) throws(CommandRejection) {
        let deleted = deletedMachines?.first {
            $0.machine.definition.id != machine.definition.id && $0.machine.sharesRoom(with: machine)
        }
        if let deleted { throw .roomTaken(machine.name, by: deleted.machine.name) }
        let (extents, kept) = (machine.allExtents, (images ?? [:]).values.map(\.extent) + transferExtents.map(\.extent))
        let added = Set(extents).subtracting(machines[machine.name]?.machine.allExtents ?? [])
        if added.contains(where: isLeased) || kept.contains(where: { extents.contains(where: $0.overlaps) }) {
            throw .roomTaken(machine.name, by: machine.name)
        }
    }

    /// Whether somebody else has a part of what a machine is to have.
    public func isRoomTaken(of machine: VirtualMachine) -> Bool {
        do { try checkRoom(of: machine) } catch { return true }
        return false
    }

    /// All that was given out on a disk, besides what one machine has.
    public func room(on disk: DiskID, besides machine: UUID?) -> (extents: [NamedExtent], slots: Set<Int>) {
        let all = machines.values.map(\.machine) + (deletedMachines ?? []).map(\.machine)
        let others = all.filter { $0.definition.id != machine }
        let images = (images ?? [:]).map { NamedExtent(name: LibraryImage.extentName($0), extent: $1.extent) }
        return (
            (others.flatMap(\.namedExtents) + images + transferExtents).filter { $0.extent.disk == disk },
            Set(others.map(\.ownershipSlot).filter { $0.disk == disk }.map(\.index))
        )
    }
}
