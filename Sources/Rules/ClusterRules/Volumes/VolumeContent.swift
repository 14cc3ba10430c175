import ClusterModel
import Foundation

/// An object that occupies a volume.
public enum VolumeContent: Hashable, Sendable, CustomStringConvertible {
    case vm(VMName, id: UUID)
    case deletedVM(VMName, id: UUID)
    case image(ImageName)
    /// Space that a transfer of this node has not released yet.
    case transfer(UUID, node: String)
    /// Freed space on which this node may still have I/O.
    case lease(node: String)

    /// The object's name in messages.
    public var description: String {
        switch self {
        case .vm(let name, _): "VM \(name)"
        case .deletedVM(let name, _): "deleted VM \(name)"
        case .image(let name): "image \(name)"
        case .transfer(_, let node): "an unfinished copy by \(node)"
        case .lease(let node): "space that \(node) is still using"
        }
    }
}

extension ClusterState {
    /// Everything on a volume, in the order in which a drain moves it.
    ///
    /// Deleted VMs come last, so that they take no space that an existing VM needs on the destination.
    public func contents(of disk: DiskID) -> [VolumeContent] {
        let live = machines.values.map(\.machine).filter { $0.disks.contains(disk) }.sorted { $0.name < $1.name }
        let deleted = deletedMachines(on: disk).map(\.machine)
        var contents = live.map { VolumeContent.vm($0.name, id: $0.definition.id) }
        contents += (images ?? [:]).filter { $0.value.extent.disk == disk }.keys.sorted().map(VolumeContent.image)
        contents += deleted.map { .deletedVM($0.name, id: $0.definition.id) }
        for transfer in transfers ?? [] where transfer.extents.contains(where: { $0.extent.disk == disk }) {
            contents.append(.transfer(transfer.id, node: name(of: transfer.node)))
        }
        return contents + Set(leasesOfFreedSpace(on: disk).map(\.node)).sorted().map { .lease(node: name(of: $0)) }
    }

    /// Like ``annotated(_:)``, and adds the allocated and provisioned space. It reads all VMs.
    public func annotatedWithUsage(_ disk: SharedDiskStatus) -> SharedDiskStatus {
        var disk = annotated(disk)
        guard disk.volumeState ?? .unused != .unused else { return disk }
        let usages = machines.values.map { VMSpaceUsage(name: $0.name, $0.machine.space(on: disk.id)) }.filter { $0.allocatedByteCount > 0 }
        let allocated = disk.extents.reduce(0) { $0 + $1.extent.byteCount }
        disk.machines = usages.sorted { $0.name < $1.name }
        disk.allocatedByteCount = allocated
        disk.provisionedByteCount = usages.reduce(allocated) { $0 + ($1.provisionedByteCount - $1.allocatedByteCount) }
        return disk
    }

    /// Adds what only the configuration knows to the status that was read from a disk.
    public func annotated(_ disk: SharedDiskStatus) -> SharedDiskStatus {
        var disk = disk
        disk.backend = backends?[disk.id].map(BackendSummary.init)
        guard case .clusterSharedVolume = disk.content else { return disk }
        let deleted = (deletedMachines ?? []).flatMap(\.machine.namedExtents).map(\.extent).filter { $0.disk == disk.id }
        if !deleted.isEmpty { (disk.deletedExtents, disk.deletedByteCount) = (deleted, deleted.reduce(0) { $0 + $1.byteCount }) }
        let expired = deletedMachines(on: disk.id).filter(\.isReclaimable).flatMap(\.machine.allExtents).filter { $0.disk == disk.id }
        if !expired.isEmpty { disk.reclaimableByteCount = expired.reduce(0) { $0 + $1.byteCount } }
        let reserved = min(failoverReserve(on: disk.id), disk.freeByteCount ?? 0)
        if reserved > 0 { (disk.reservedByteCount, disk.freeByteCount) = (reserved, disk.freeByteCount.map { $0 - reserved }) }
        let holders = Set(leases(on: disk.id).map { name(of: $0.node) })
        disk.leasedBy = holders.isEmpty ? nil : holders.sorted()
        let outside = Extent(disk: disk.id, disk.byteCount..<UInt64.max)
        let pending = (pendingDiscards ?? []).filter { $0.disk == disk.id }.excluding(disk.extents.map(\.extent) + [outside])
        disk.pendingDiscardByteCount = pending.isEmpty ? nil : pending.reduce(0) { $0 + $1.byteCount }
        disk.extentLimit = VolumeLimits.extentCount
        disk.requiresEncryption = disks[disk.id]?.requiresEncryption == true
        if disk.owner?.isCluster(identity?.id, isListed: disks[disk.id] != nil) == false { disk.isForeign = true }
        let listed = disk.isForeign == true ? nil : disks[disk.id]
        disk.volumeState = listed.map { $0.isDraining ? .draining : .active } ?? .unused
        return disk
    }
}
