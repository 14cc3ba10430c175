import ClusterModel

/// The ladder a live migration climbs when copying does not catch up with the guest: a longer pause within the operator's limit,
/// slower vCPUs, post-copy if allowed, and at the end giving up with the numbers.
public struct ConvergenceLadder: Hashable, Sendable {
    /// The pause QEMU may cause now. It begins low, so that a quiet guest gets a short pause, and rises when passes do not help.
    public private(set) var allowedBlackout: Duration
    /// The downtime limit to set in QEMU, which ensures ``allowedBlackout`` even if the last pass does not compress.
    ///
    /// QEMU switches over when it can send the rest within this limit at its recent throughput, which it measures before compression.
    public var qemuDowntimeLimit: Duration { .milliseconds(max(Int((allowedBlackout.milliseconds * compression.share).rounded()), 1)) }
    private var appliedDowntimeLimit: Duration
    private var compression = CompressionMeter()
    private let limit: Duration
    private let autoConverge: Bool
    private let postCopy: Bool
    /// Passes seen since the last rung was climbed.
    private var lastPass = 0
    /// So much memory has been sent when the pass under way is over.
    private var passEnd: UInt64 = 0
    /// QEMU's pass counter in the previous sample.
    private var sampledPass = 0
    private var smallestPassBytes = UInt64.max
    private var passesAtTop = 0
    private(set) var postCopyStarted = false

    public enum Step: Hashable, Sendable {
        /// Report this new allowance, and apply ``ConvergenceLadder/qemuDowntimeLimit``.
        case allowBlackout(Duration)
        /// Apply ``ConvergenceLadder/qemuDowntimeLimit``, because the compression has changed.
        case updateDowntimeLimit
        /// Slow the vCPUs as soon as they change more than half of what the link carries.
        case throttleEarlier
        case startPostCopy
        case giveUp
    }

    /// The initial downtime limit. A guest whose passes keep shrinking reaches it.
    static let firstAllowance = Duration.milliseconds(15)
    /// Passes without convergence, at the operator's limit, before the next rung.
    static let patience = 2
    /// Passes after which a migration that is still throttled ends. A guest that is slowed down ever further is worse off than one that stays.
    static let lastPatience = 25

    public init(order: MigrationOrder) {
        limit = .milliseconds(order.maxBlackoutMilliseconds)
        allowedBlackout = min(Self.firstAllowance, limit)
        appliedDowntimeLimit = allowedBlackout
        autoConverge = order.autoConverge
        postCopy = order.postCopy
    }

    /// Returns what to change after a sample of the transfer.
    ///
    /// - Parameter bytesPerSecond: The recent throughput before compression.
    public mutating func step(_ statistics: TransferStatistics, bytesPerSecond: UInt64) -> Step? {
        compression.note(statistics.stream)
        let step =
            climb(statistics, bytesPerSecond: bytesPerSecond) ?? (qemuDowntimeLimit == appliedDowntimeLimit ? nil : .updateDowntimeLimit)
        switch step {
        case .allowBlackout, .updateDowntimeLimit: appliedDowntimeLimit = qemuDowntimeLimit
        default: break
        }
        return step
    }

    /// Decides at the end of each pass.
    private mutating func climb(_ statistics: TransferStatistics, bytesPerSecond: UInt64) -> Step? {
        let linkBytesPerSecond = Double(bytesPerSecond) * compression.share
        // Several short passes can end between two samples.
        let passes = UInt64(max(statistics.pass - sampledPass, 1))
        sampledPass = statistics.pass
        guard statistics.pass > lastPass, !postCopyStarted else { return nil }
        var passBytes = statistics.remainingBytes
        if let sent = statistics.sentBytes {
            // QEMU begins the next pass when what is left would fit into the pause.
            let rest = UInt64(Double(bytesPerSecond) * allowedBlackout.seconds * 2)
            guard sent + rest >= passEnd else { return nil }
            passBytes = (max(sent + statistics.remainingBytes, passEnd) - passEnd) / passes
            passEnd = sent + statistics.remainingBytes
        }
        let isFirstLook = lastPass == 0
        lastPass = statistics.pass
        // Zero pages make the first pass look larger than it was on the link.
        if !isFirstLook, statistics.transferredBytes > 0 { smallestPassBytes = min(smallestPassBytes, statistics.transferredBytes) }
        let isShrinking = passBytes < smallestPassBytes / 3 * 2
        smallestPassBytes = min(smallestPassBytes, passBytes)
        // The first pass says nothing about convergence: all memory is sent once whatever the guest does.
        guard !isFirstLook, statistics.pass > 1 else { return nil }
        if allowedBlackout < limit {
            if isShrinking { return nil }
            // When the whole of the limit does not suffice, a little more than before will not.
            let isFar = Double(statistics.remainingBytes) > linkBytesPerSecond * limit.seconds
            // Each limit that is too low costs a whole pass, so skip those below half of the time that the remaining memory needs.
            let half = Duration.milliseconds(statistics.remainingBytes / max(UInt64(linkBytesPerSecond / 500), 1))
            allowedBlackout = isFar ? limit : min(max(allowedBlackout * 2, half), limit)
            return .allowBlackout(allowedBlackout)
        }
        passesAtTop += 1
        let losing = statistics.dirtyBytesPerSecond >= bytesPerSecond / 2
        if passesAtTop == Self.patience, autoConverge, losing { return .throttleEarlier }
        let throttleHelpsNoMore = !autoConverge || statistics.throttlePercent >= 90
        if passesAtTop >= Self.patience, postCopy, losing, throttleHelpsNoMore || passesAtTop >= 2 * Self.patience {
            postCopyStarted = true
            return .startPostCopy
        }
        if passesAtTop >= Self.lastPatience || (passesAtTop >= 2 * Self.patience && losing && !autoConverge) { return .giveUp }
        return nil
    }
}
