/// The time that QEMU needs to create or delete the snapshot of one thin disk. The guest is paused meanwhile (decision 0025).
public struct SnapshotCost: Hashable, Sendable {
    private let diskBytes: UInt64
    private let allocatedBytes: UInt64

    /// - Parameters:
    ///   - diskBytes: The size that the guest sees.
    ///   - allocatedBytes: The space of the disk on its volume.
    public init(diskBytes: UInt64, allocatedBytes: UInt64) { (self.diskBytes, self.allocatedBytes) = (diskBytes, allocatedBytes) }

    /// Predicts the pause. QEMU updates the refcount of each cluster, and reads and writes each table, one request at a time.
    ///
    /// - Parameters:
    ///   - tables: The number of L2 tables; nil assumes the maximum.
    ///   - latency: The time to transfer one table.
    public func pause(tables: UInt64?, latency: Duration) -> Duration {
        let tables = tables ?? min(diskBytes >> 29 + 1, allocatedBytes >> 16)
        let clusters = min(allocatedBytes >> 16, tables * 8_192)
        let refcountBlocks = min(allocatedBytes >> 31 + 1, clusters)
        return Duration.nanoseconds(300) * clusters + latency * (2 * (tables + refcountBlocks))
    }

    /// The time after which QEMU counts as unresponsive. It allows for very slow storage and a path failover.
    public var timeout: Duration { .seconds(120) + pause(tables: nil, latency: .milliseconds(100)) }

    /// Whether QEMU's default metadata caches can prolong the pause.
    public var needsLargeCaches: Bool { allocatedBytes > 4 << 30 || diskBytes > 8 << 40 }
}
