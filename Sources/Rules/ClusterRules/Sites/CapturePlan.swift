/// Selects the passes in which a replication cycle copies the changed blocks of a running VM.
///
/// Each pass copies what the guest wrote during the previous one. Only the last pass needs copy-before-write, which slows the guest down.
public struct CapturePlan: Hashable, Sendable {
    /// A larger pass needs a bulk slot, and is sent directly as long as the passes shrink.
    public static let bulkBytes: UInt64 = 1 << 30
    /// A remainder of this size is small enough for copy-before-write.
    public static let snapshotBytes: UInt64 = 2 << 20

    /// How a pass copies its blocks.
    public enum Pass: Hashable, Sendable {
        /// From the live disks to the other site.
        case send
        /// From the live disks to the spool. A paced pass pauses between reads, to leave the disks to the guest.
        case spool(isPaced: Bool)
        /// From a copy-before-write snapshot to the spool.
        case snapshot
    }

    private var last: Pass?
    private var lastBytes: UInt64
    private let spoolBytes: UInt64

    /// - Parameters:
    ///   - localBytes: The spool space on the system disk. Half of it is left for later passes.
    ///   - resumedBytes: The size of the pass that this cycle has resumed. Without it, repeated interruptions would hide that the
    ///     passes do not shrink.
    public init(localBytes: UInt64 = .max, resumedBytes: UInt64? = nil) {
        (spoolBytes, lastBytes) = (min(localBytes / 2, Self.bulkBytes), resumedBytes ?? .max)
    }

    /// Returns the next pass. `send` never follows another kind, because the spool is sent last and would overwrite newer blocks.
    public mutating func next(dirtyBytes: UInt64) -> Pass {
        let isShrinking = dirtyBytes < lastBytes - lastBytes / 4
        // The backlog of a long outage can be much larger than the pass that the outage interrupted.
        let isBacklog = last == nil && dirtyBytes / 2 > lastBytes
        let pass: Pass =
            switch last {
            case nil, .send: dirtyBytes > spoolBytes && (isShrinking || isBacklog) ? .send : .spool(isPaced: true)
            case .spool(let isPaced) where dirtyBytes > Self.snapshotBytes && (isShrinking || isPaced):
                .spool(isPaced: isPaced && isShrinking)
            case .spool, .snapshot: .snapshot
            }
        (last, lastBytes) = (pass, dirtyBytes)
        return pass
    }
}
