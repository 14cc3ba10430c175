/// How much faster than the link a guest's memory is expected to be sent.
public struct CompressionForecast: Hashable, Sendable {
    /// About what one thread of the receiver decrypts and decompresses.
    private static let receiverBytesPerSecond = 600e6

    private let share: Double
    private let compressionBytesPerSecond: Double

    /// - Parameters:
    ///   - share: The share of a sample's bytes that remained after compression.
    ///   - compressionBytesPerSecond: The input that the idle CPUs of the source can compress.
    public init(share: Double, compressionBytesPerSecond: Double) {
        (self.share, self.compressionBytesPerSecond) = (min(max(share, 0.01), 1), compressionBytesPerSecond)
    }

    /// Returns the expected size of the memory on the link; nil if compression saves less than a twentieth.
    ///
    /// The blocks that the CPUs cannot compress in time are sent uncompressed.
    public func compressedBytes(of memoryBytes: UInt64, linkBytesPerSecond: UInt64) -> UInt64? {
        let link = max(Double(linkBytesPerSecond), 1)
        let rate = min(link / share, link + compressionBytesPerSecond * (1 - share), Self.receiverBytesPerSecond)
        return link / rate < 0.95 ? UInt64(Double(memoryBytes) * link / rate) : nil
    }
}
