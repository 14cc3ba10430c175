/// The points of a journal, and the space that they need.
public struct JournalSummary: Sendable {
    /// All complete points, oldest first.
    public let points: [StoredPoint]
    /// The point that the disks hold.
    public let basePoint: StoredPoint?
    /// The pinned points that still depend on the disks.
    public let uncopiedPinnedPoints: [StoredPoint]
    /// The disks that points depend on, including disks that only older points have.
    public let neededDisks: Set<String>
    /// The replicated disks that the base point does not have. They contain only data of other points and of incomplete cycles.
    public let retiredDisks: Set<String>
    /// The journal size that is sufficient after compaction.
    public let compactedByteCount: UInt64
    /// The size to which the journal can be truncated while its store is closed.
    public let occupiedByteCount: UInt64

    init(_ checkpoint: Checkpoint, blockSize: Int) {
        let catalog = checkpoint.catalog
        (points, basePoint, uncopiedPinnedPoints) = (catalog.points, catalog.basePoint, catalog.uncopiedPinnedPoints)
        (neededDisks, retiredDisks) = (catalog.neededDisks, catalog.retiredDisks ?? [])
        let needed = 2 + checkpoint.overflowSlots.count + catalog.usedSlots.setBitCount + checkpoint.reserveCount
        compactedByteCount = UInt64(needed * blockSize)
        occupiedByteCount = UInt64(max(needed, catalog.usedSlots.bitLength, (checkpoint.overflowSlots.max() ?? 0) + 1) * blockSize)
    }
}
