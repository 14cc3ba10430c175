/// The smallest share of its bytes that a stream has needed on the link in its last samples.
struct CompressionMeter: Hashable, Sendable {
    /// QEMU's estimate of its throughput is at most 200 ms old, and the source takes a sample every 50 ms.
    private static let sampleCount = 4
    private var last = StreamBytes(uncompressed: 0, sent: 0)
    private var shares: [Double] = []

    /// 1 without compression.
    var share: Double { shares.min() ?? 1 }

    mutating func note(_ stream: StreamBytes?) {
        guard let stream, stream.uncompressed > last.uncompressed, stream.sent > last.sent else { return }
        shares.append(min(Double(stream.sent - last.sent) / Double(stream.uncompressed - last.uncompressed), 1))
        shares = shares.suffix(Self.sampleCount)
        last = stream
    }
}
