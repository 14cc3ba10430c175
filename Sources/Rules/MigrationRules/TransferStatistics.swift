import ClusterModel

/// What QEMU says about a transfer at one moment (`query-migrate`).
public struct TransferStatistics: Hashable, Sendable {
    /// Guest memory in bytes.
    public var totalBytes: UInt64
    /// What QEMU has written to its stream.
    public var transferredBytes: UInt64
    /// What has left the node, before and after compression; nil if the stream does not cross a link.
    public var stream: StreamBytes?
    public var remainingBytes: UInt64
    /// Guest memory that was sent, zeros included; nil where that is not known.
    public var sentBytes: UInt64?
    /// What did not have to cross the link, because only the changes of pages were sent.
    public var savedBytes: UInt64 = 0
    /// Passes begun (`dirty-sync-count`). From QEMU 9.2 on it rises within a pass, too, as long as vCPUs are slowed down.
    public var pass: Int
    /// Measured at the end of the last pass (`dirty-pages-rate` times page size); 0 during the first.
    public var dirtyBytesPerSecond: UInt64
    /// vCPU slow-down in per cent.
    public var throttlePercent: Int
    /// Grows only when memory is sent. ``transferredBytes`` also counts the empty sections of a transfer that is stuck.
    public var progressBytes: UInt64 { sentBytes ?? transferredBytes }
    /// The size of ``transferredBytes`` on the link. Bytes that the stream has not reported yet count as uncompressed.
    public var linkBytes: UInt64 {
        transferredBytes - min(stream.map { $0.uncompressed - min($0.sent, $0.uncompressed) } ?? 0, transferredBytes)
    }

    /// Returns the bytes that have left the node. From the switchover on, that is all that QEMU has written, through whichever relay.
    public func sentSoFar(in phase: MigrationPhase) -> StreamBytes {
        (phase == .transferring ? stream : nil) ?? StreamBytes(uncompressed: transferredBytes, sent: linkBytes)
    }

    public init(
        totalBytes: UInt64, transferredBytes: UInt64, remainingBytes: UInt64, pass: Int, dirtyBytesPerSecond: UInt64,
        throttlePercent: Int, sentBytes: UInt64? = nil
    ) {
        self.sentBytes = sentBytes
        self.totalBytes = totalBytes
        self.transferredBytes = transferredBytes
        self.remainingBytes = remainingBytes
        self.pass = pass
        self.dirtyBytesPerSecond = dirtyBytesPerSecond
        self.throttlePercent = throttlePercent
    }
}

/// The totals of a memory stream.
public struct StreamBytes: Hashable, Sendable {
    /// Before compression.
    public var uncompressed: UInt64
    /// On the link.
    public var sent: UInt64

    /// Creates the totals.
    public init(uncompressed: UInt64, sent: UInt64) { (self.uncompressed, self.sent) = (uncompressed, sent) }
}

/// Link throughput from successive looks at a transfer.
///
/// A look is often a few milliseconds after the last one; a window of a quarter of a second smooths what buffers and
/// scheduling make of that.
public struct ThroughputMeter: Hashable, Sendable {
    static let window = Duration.milliseconds(250)
    private var samples: [Sample] = []

    private struct Sample: Hashable, Sendable {
        var time: Duration
        var bytes: UInt64
    }

    public init() {}

    public mutating func note(bytes: UInt64, at time: Duration) {
        samples.append(Sample(time: time, bytes: bytes))
        // Keep one sample older than the window, so that the difference spans at least the window.
        while samples.count > 2, samples[1].time <= time - Self.window { samples.removeFirst() }
    }

    /// 0 until two looks were taken.
    public var bytesPerSecond: UInt64 {
        guard let first = samples.first, let last = samples.last, last.time > first.time, last.bytes >= first.bytes else { return 0 }
        return UInt64(Double(last.bytes - first.bytes) / (last.time - first.time).seconds)
    }
}

extension Duration {
    /// The duration in seconds, fractions included.
    public var seconds: Double {
        Double(components.seconds) + Double(components.attoseconds) * 1e-18
    }
    /// The duration in milliseconds, fractions included.
    public var milliseconds: Double { seconds * 1_000 }
}
