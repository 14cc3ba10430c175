import ClusterModel
import Foundation

/// Tracks the freed space that must be returned to Ceph (decision 0097). That space is free, and any allocation can take it.
extension ClusterState {
    /// The most that one lease covers. It bounds the space that stays unavailable if its node stops.
    private static let discardLeaseByteCount: UInt64 = 16 << 30

    /// Records extents that have lost a user. ``pruneDiscards()`` removes those that still have one.
    mutating func scheduleDiscard(of extents: [Extent]) {
        let onCeph = extents.filter { backends?[$0.disk]?.rbd != nil }
        guard hasLevel(Self.outcomeLevel), !onCeph.isEmpty else { return }
        pendingDiscards = ((pendingDiscards ?? []) + onCeph).merged
    }

    /// Schedules the space that earlier versions have freed. The log does not know the size of a volume, so the coordinator trims it.
    mutating func scheduleDiscardOfAllFreeSpace() {
        scheduleDiscard(of: volumes.keys.map { Extent(disk: $0, VolumeLimits.leadingMetadataByteCount..<1 << 62) })
    }

    /// Removes allocated space and removed volumes from the pending discards. It runs after every command.
    mutating func pruneDiscards() {
        guard let pending = pendingDiscards else { return }
        let remaining = pending.filter { disks[$0.disk] != nil }.excluding(Array(allocatedExtents))
        pendingDiscards = remaining.isEmpty ? nil : remaining
    }

    mutating func beginDiscard(of extent: Extent, by node: NodeID, id: UUID, at place: CommandPlace) throws(CommandRejection) {
        let holder = try member(node)
        guard !holder.presence.isHarmless else { throw .nodeIsDown(holder.name, holder.presence) }
        guard leases?.contains(where: { $0.node == node && $0.id == id }) != true else { return }
        guard isDiscardPending(for: extent), !isAllocated(extent) else { throw .invalidSetting("The space is no longer free. Try again.") }
        var lease = ExtentLease(node: node, id: id, index: place.index, extents: [extent])
        lease.isDiscard = true
        leases = (leases ?? []) + [lease]
    }

    /// The leases under which space of a volume is being discarded.
    public func discardLeases(on disk: DiskID) -> [ExtentLease] { leases(on: disk).filter { $0.isDiscard } }

    /// Whether a node is discarding a part of the extents.
    func isDiscarding(_ extents: [Extent]) -> Bool {
        extents.contains { extent in discardLeases(on: extent.disk).contains { $0.extents.contains(where: extent.overlaps) } }
    }

    /// Whether all of the extent is still to be discarded.
    public func isDiscardPending(for extent: Extent) -> Bool { [extent].excluding(pendingDiscards ?? []).isEmpty }

    /// The pending discards of a volume that no lease delays.
    public func discardableExtents(on disk: DiskID) -> [Extent] {
        (pendingDiscards ?? []).filter { $0.disk == disk }.excluding(leases(on: disk).flatMap(\.extents))
    }

    /// A step in returning the space of a volume.
    public enum DiscardStep: Hashable, Sendable {
        /// Lease the extent and discard it.
        case discard(Extent)
        /// End these discards without I/O, because the partition table does not show the space as free.
        case skip([Extent])
    }

    /// Decides the next step for a volume; nil if there is none now.
    ///
    /// - Parameter free: The free space in the partition table, read after this state. The table can list VMs that the log lacks.
    public func nextDiscardStep(on disk: DiskID, free: [Extent]) -> DiscardStep? {
        let discardable = discardableExtents(on: disk)
        let occupied = discardable.excluding(free)
        guard occupied.isEmpty else { return .skip(occupied) }
        guard let first = discardable.first else { return nil }
        let limit = (first.byteOffset / Self.discardLeaseByteCount + 1) * Self.discardLeaseByteCount
        return .discard(Extent(disk: disk, first.byteOffset..<min(first.byteRange.upperBound, limit)))
    }
}
