/// How far a ``BlockReader`` reads ahead.
///
/// A longer queue leaves more time for compression, but must drain while the guest is paused. So it holds a fixed time of the transfer.
struct QueueSize: Hashable, Sendable {
    private static let blockSeconds = 0.003, queueSeconds = 0.012
    /// The next data may compress less than the last, so the queue assumes at most this factor.
    private static let maxCompressionFactor = 3.0

    var blockBytes = 64 << 10
    var blockCount = 4
}

extension QueueSize {
    /// Returns the size for a stream that has carried `totals` in this time.
    init(totals: StreamTotals, in duration: Duration) {
        let rate = min(Double(totals.uncompressedBytes), Double(totals.sentBytes) * Self.maxCompressionFactor) / (duration / .seconds(1))
        blockBytes = min(max(Int(rate * Self.blockSeconds), 32 << 10), BlockHeader.maxBlockBytes)
        blockCount = min(max(Int(rate * Self.queueSeconds) / blockBytes, 4), 32)
    }
}
