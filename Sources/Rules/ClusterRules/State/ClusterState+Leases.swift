import ClusterModel
import Foundation

/// The readers and writers of extents (decision 0059): the owner of a VM, and the holders of leases.
extension ClusterState {
    mutating func changeLeases(_ change: LeaseChange, at place: CommandPlace) throws(CommandRejection) {
        switch change {
        case .acquire(let node, let id, let extents):
            let holder = try member(node)
            guard !holder.presence.isHarmless else { throw .nodeIsDown(holder.name, holder.presence) }
            guard leases?.contains(where: { $0.node == node && $0.id == id }) != true else { return }
            guard !extents.isEmpty, allocatedExtents.isSuperset(of: extents) else {
                throw .invalidSetting("The data was removed or moved to another volume. Try again.")
            }
            leases = (leases ?? []) + [ExtentLease(node: node, id: id, index: place.index, extents: extents)]
        case .reserve(let node, let id, let extent):
            let holder = try member(node)
            guard !holder.presence.isHarmless else { throw .nodeIsDown(holder.name, holder.presence) }
            guard leases?.contains(where: { $0.node == node && $0.id == id }) != true else { return }
            guard disks[extent.disk] != nil, !isAllocated(extent) else { throw .invalidSetting("The space is no longer free. Try again.") }
            leases = (leases ?? []) + [ExtentLease(node: node, id: id, index: place.index, extents: [extent])]
        case .beginDiscard(let node, let id, let extent): try beginDiscard(of: extent, by: node, id: id, at: place)
        case .endDiscard(let extents): pendingDiscards = pendingDiscards?.excluding(extents)
        case .release(let released): dropLeases(where: Set(released).contains)
        }
    }

    /// Leases the extents that a VM loses to its owner, which may still have I/O on them.
    mutating func leaseExtents(of vm: ClusterMachine, keeping kept: [Extent] = [], at place: CommandPlace) {
        scheduleDiscard(of: Array(Set(vm.machine.allExtents).subtracting(kept)))
        guard hasLevel(Self.concurrencyLevel), nodes[vm.owner]?.presence.isHarmless == false else { return }
        let lost = Set(vm.machine.allExtents).subtracting(kept)
            .sorted { ($0.disk, $0.byteOffset, $0.byteCount) < ($1.disk, $1.byteOffset, $1.byteCount) }
        guard !lost.isEmpty else { return }
        leases = (leases ?? []) + [ExtentLease(node: vm.owner, id: vm.machine.definition.id, index: place.index, extents: lost)]
    }

    mutating func dropLeases(where isEnded: (ExtentLease) -> Bool) {
        // A spool, or a late write, leaves data in leased space.
        scheduleDiscard(of: (leases ?? []).filter { !$0.isDiscard && isEnded($0) }.flatMap(\.extents))
        leases?.removeAll(where: isEnded)
        if leases?.isEmpty == true { leases = nil }
    }

    // MARK: Allocation

    var allocatedExtents: Set<Extent> {
        var extents = Set(machines.values.flatMap(\.machine.allExtents))
        extents.formUnion((deletedMachines ?? []).flatMap(\.machine.allExtents))
        extents.formUnion((images ?? [:]).values.map(\.extent))
        return extents.union(transferExtents.map(\.extent))
    }

    /// Whether a lease covers a part of the extent.
    func isLeased(_ extent: Extent) -> Bool { leases?.contains { $0.extents.contains(where: extent.overlaps) } == true }

    /// The leases with an extent on a volume.
    public func leases(on disk: DiskID) -> [ExtentLease] { (leases ?? []).filter { $0.extents.contains { $0.disk == disk } } }

    /// The leases that delay the reuse of freed space on a volume. It omits ``discardLeases(on:)``, which end on request.
    public func leasesOfFreedSpace(on disk: DiskID) -> [ExtentLease] {
        let candidates = leases(on: disk).filter { !$0.isDiscard }
        guard !candidates.isEmpty else { return [] }
        let allocated = allocatedExtents
        return candidates.filter { $0.extents.contains { $0.disk == disk && !allocated.contains($0) } }
    }

    /// Allocated extents that the coordinator may be freeing, because they belong to no complete disk or image.
    public var transientExtents: Set<Extent> {
        var extents = Set(transferExtents.map(\.extent))
        for vm in machines.values {
            let (all, needed) = (vm.machine.allExtents, vm.machine.isIncomplete ? [] : vm.withoutLooseRoom.allExtents)
            if needed.count < all.count { extents.formUnion(Set(all).subtracting(needed)) }
        }
        for deleted in deletedMachines ?? [] where deleted.isDiscarded { extents.formUnion(deleted.machine.allExtents) }
        for image in (images ?? [:]).values where image.digest == nil { extents.insert(image.extent) }
        return extents
    }

    // MARK: Access

    /// The UUID of the node's VM that has all of the extents. The node needs no lease for them.
    public func ownedVM(with extents: [Extent], on node: NodeID) -> UUID? {
        machines.values.first { $0.owner == node && Set($0.machine.allExtents).isSuperset(of: extents) }?.machine.definition.id
    }

    /// Whether the node may write to the extents: they belong to its VM, to an image that it adds, or to its transfer.
    public func allowsWrites(to extents: [Extent], by node: NodeID) -> Bool {
        if ownedVM(with: extents, on: node) != nil { return true }
        if (images ?? [:]).values.contains(where: { $0.maker == node && [$0.extent] == extents }) { return true }
        return (transfers ?? []).contains { $0.node == node && !$0.isCommitted && $0.extents.map(\.extent) == extents }
    }

    /// Whether extents that the node has opened are still protected from reuse.
    ///
    /// - Parameter id: The UUID of the VM, or the ID of the lease, under which it opened them.
    public func protects(_ extents: [Extent], for node: NodeID, under id: UUID) -> Bool {
        var protected = Set((leases ?? []).filter { $0.node == node && $0.id == id }.flatMap(\.extents))
        if let vm = machine(withID: id), vm.owner == node { protected.formUnion(vm.machine.allExtents) }
        return protected.isSuperset(of: extents)
    }
}
