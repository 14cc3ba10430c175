import ClusterModel

/// Predicts whether QEMU may stop the guest within the next seconds.
///
/// QEMU gives no warning before it stops the guest. Recording frames and steering them to one queue slows the guest's network, so the
/// source does both only while a switchover is near.
struct SwitchoverForecast: Hashable, Sendable {
    private(set) var isNear: Bool
    private var meter = ThroughputMeter()

    private static let leadTime = Duration.seconds(2)
    /// The rest of the first pass may be zero pages, which QEMU skips at several GiB/s.
    private static let firstPassBytes: UInt64 = 2 << 30
    /// Covers a transfer that speeds up after a stall.
    private static let laterPassBytes: UInt64 = 256 << 20

    init(kind: MigrationKind, memoryBytes: UInt64) { isNear = kind == .quick || memoryBytes <= Self.firstPassBytes }

    mutating func note(_ statistics: TransferStatistics, allowedBlackout: Duration, at now: Duration) {
        let sent = statistics.sentBytes ?? statistics.transferredBytes
        meter.note(bytes: sent, at: now)
        let floor = sent < statistics.totalBytes ? Self.firstPassBytes : Self.laterPassBytes
        let threshold = max(Double(floor), Double(meter.bytesPerSecond) * (Self.leadTime + allowedBlackout).seconds)
        let remaining = statistics.remainingBytes
        if Double(remaining) <= threshold {
            isNear = true
        } else if Double(remaining) > 2 * threshold {
            // Another long pass has started, or the transfer has slowed down.
            isNear = false
        }
    }
}
