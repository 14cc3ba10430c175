/// The space that a VM has, and the space that its disks can grow to.
public struct SpaceUsage: Hashable, Sendable, Codable {
    /// Space that would be allocated if all thin disks were full. Snapshots can need more.
    public var provisionedByteCount: UInt64 = 0
    /// Space that is allocated, including snapshots, saved memory and detached disks.
    public var allocatedByteCount: UInt64 = 0

    /// Creates the usage of a VM without disks.
    public init() {}
}

/// The space of a VM on one volume.
public struct VMSpaceUsage: Hashable, Sendable, Codable {
    /// The VM.
    public var name: VMName
    /// Space that would be allocated if all thin disks were full.
    public var provisionedByteCount: UInt64
    /// Space that is allocated.
    public var allocatedByteCount: UInt64

    /// Names the usage of a VM.
    public init(name: VMName, _ usage: SpaceUsage) {
        (self.name, provisionedByteCount, allocatedByteCount) = (name, usage.provisionedByteCount, usage.allocatedByteCount)
    }
}

extension VirtualMachine {
    /// The space of the VM on one volume, or on all volumes.
    public func space(on volume: DiskID? = nil) -> SpaceUsage {
        var usage = SpaceUsage()
        func add(_ extents: some Sequence<Extent>) {
            for extent in extents where volume ?? extent.disk == extent.disk { usage.allocatedByteCount += extent.byteCount }
        }
        add(extents.values)
        add((moreExtents ?? [:]).values.joined())
        add(firmwareVariables.map { [$0] } ?? [])
        add((moves ?? [:]).values.lazy.flatMap(\.extents))
        add((erasure?.extents ?? []).map(\.extent))
        usage.provisionedByteCount = usage.allocatedByteCount
        for disk in definition.disks where disk.isThin == true && (volume == nil || extents[disk.name]?.disk == volume) {
            usage.provisionedByteCount += disk.byteCount - min(room(of: disk.name), disk.byteCount)
        }
        return usage
    }
}
