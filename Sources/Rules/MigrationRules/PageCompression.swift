import ClusterModel

/// Whether only what has changed in a page is sent (QEMU's XBZRLE).
///
/// That has to be known before the first page: QEMU takes neither the switch nor another size of its cache later (migration.c,
/// `migrate_params_apply`). It costs memory and processor, so it is for guests that would not get there otherwise.
public struct PageCompression: Hashable, Sendable {
    private let order: MigrationOrder
    private let memoryBytes: UInt64
    private let linkBytesPerSecond: UInt64
    /// The speed of a link that has not been measured: 1 Gbit/s.
    private static let assumedBytesPerSecond: UInt64 = 125_000_000
    /// Above 2 Gbit/s, compressing a page is hardly faster than sending it.
    private var isLinkSlow: Bool { linkBytesPerSecond <= 250_000_000 }

    /// - Parameters:
    ///   - memoryBytes: The memory that the guest has touched.
    ///   - measuredBytesPerSecond: The speed of the link to the destination, before any bandwidth limit.
    public init(of order: MigrationOrder, memoryBytes: UInt64, measuredBytesPerSecond: UInt64? = nil) {
        (self.order, self.memoryBytes) = (order, memoryBytes)
        linkBytesPerSecond = min((order.bandwidthBitsPerSecond ?? .max) / 8, measuredBytesPerSecond ?? Self.assumedBytesPerSecond)
    }

    /// Whether to sample the guest for a second first: the request leaves the choice open, and the first pass takes over ten seconds.
    public var needsDirtyRate: Bool {
        order.kind == .live && order.compression == nil && isLinkSlow && memoryBytes > 10 * linkBytesPerSecond
    }

    /// Whether the migration can use multifd, which QEMU combines with neither XBZRLE nor post-copy.
    public var allowsMultifd: Bool { !order.postCopy && !needsDirtyRate && cacheBytes(dirtyBytesPerSecond: nil) == nil }

    /// - Parameter dirtyBytesPerSecond: nil where that was not measured.
    /// - Returns: How much of what was sent is kept to compare with; nil for no compression.
    public func cacheBytes(dirtyBytesPerSecond: UInt64?) -> UInt64? {
        guard order.kind == .live, order.compression ?? (dirtyBytesPerSecond ?? 0 > linkBytesPerSecond / 2) else { return nil }
        // A power of two. Pages have fixed places in it and push each other out; only those take room that are sent twice. It comes out of what a
        // host keeps for itself.
        var bytes: UInt64 = 1 << 20
        while bytes < min(memoryBytes, 512 << 20) { bytes *= 2 }
        return bytes
    }
}
