/// The four bytes before each block of a stream: its length in big-endian order, with the highest bit set for a zstd frame.
public struct BlockHeader: Hashable, Sendable {
    /// The size of a header.
    public static let byteCount = 4
    /// The maximum size of a block, before and after compression.
    public static let maxBlockBytes = 256 << 10
    private static let compressionBit: UInt32 = 1 << 31

    /// The number of bytes that follow the header.
    public let payloadBytes: Int
    /// Whether those bytes are a zstd frame.
    public let isCompressed: Bool

    init(payloadBytes: Int, isCompressed: Bool) { (self.payloadBytes, self.isCompressed) = (payloadBytes, isCompressed) }

    /// Parses the start of `bytes`.
    public init(_ bytes: UnsafeRawBufferPointer) throws(BlockError) {
        guard bytes.count >= Self.byteCount else { throw .incomplete }
        let word = UInt32(bigEndian: bytes.loadUnaligned(as: UInt32.self))
        self.init(payloadBytes: Int(word & ~Self.compressionBit), isCompressed: word & Self.compressionBit != 0)
        guard 1...Self.maxBlockBytes ~= payloadBytes else { throw .invalidSize(payloadBytes) }
    }

    func write(to bytes: UnsafeMutableRawBufferPointer) {
        bytes.storeBytes(of: (UInt32(payloadBytes) | (isCompressed ? Self.compressionBit : 0)).bigEndian, as: UInt32.self)
    }
}

/// Why a received block was rejected.
public enum BlockError: Error, Hashable, Sendable, CustomStringConvertible {
    case incomplete
    case invalidSize(Int)
    /// With the message of zstd.
    case damaged(String)

    public var description: String {
        switch self {
        case .incomplete: "received an incomplete block"
        case .invalidSize(let count): "received a block of \(count) bytes, but the size must be 1 to \(BlockHeader.maxBlockBytes)"
        case .damaged(let reason): "received a damaged block (\(reason))"
        }
    }
}
