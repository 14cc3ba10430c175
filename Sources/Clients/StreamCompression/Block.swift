/// A part of a stream, with buffers for both of its forms. Each buffer starts with space for the header.
// Sendable because `BlockQueue` changes the properties under its lock, and gives each buffer to one writer at a time.
final class Block: @unchecked Sendable {
    enum Compression: Equatable {
        case pending, running, useless
        case done(byteCount: Int)
    }

    private static let bufferBytes = BlockHeader.byteCount + BlockHeader.maxBlockBytes
    private let plain = UnsafeMutableRawBufferPointer.allocate(byteCount: bufferBytes, alignment: 4_096)
    private let compressed = UnsafeMutableRawBufferPointer.allocate(byteCount: bufferBytes, alignment: 4_096)
    var byteCount = 0
    var capacity = 0
    var compression = Compression.pending
    /// Whether the reading thread is appending to the block.
    var isFilling = false

    deinit {
        plain.deallocate()
        compressed.deallocate()
    }

    var isFull: Bool { byteCount == capacity }
    var content: UnsafeRawBufferPointer { .init(rebasing: plain[BlockHeader.byteCount...].prefix(byteCount)) }
    var freeSpace: UnsafeMutableRawBufferPointer { .init(rebasing: plain[BlockHeader.byteCount...].prefix(capacity).dropFirst(byteCount)) }
    var compressedSpace: UnsafeMutableRawBufferPointer { .init(rebasing: compressed[BlockHeader.byteCount...]) }

    /// Returns the smallest form that is ready, with its header.
    func makeFrame() -> UnsafeRawBufferPointer {
        var (buffer, header) = (plain, BlockHeader(payloadBytes: byteCount, isCompressed: false))
        if case .done(let count) = compression { (buffer, header) = (compressed, BlockHeader(payloadBytes: count, isCompressed: true)) }
        header.write(to: buffer)
        return UnsafeRawBufferPointer(rebasing: buffer.prefix(BlockHeader.byteCount + header.payloadBytes))
    }
}

/// A block that is ready to be sent. Return it with ``BlockReader/finish(_:limitedBy:)``.
// Sendable because nothing writes to the frame until it is returned.
public struct OutgoingBlock: @unchecked Sendable {
    let block: Block
    /// The header and the payload.
    public let frame: UnsafeRawBufferPointer
    /// The size of the block before compression.
    public var uncompressedBytes: Int { block.byteCount }
}

/// What delayed the sending of a block.
public enum Bottleneck: Hashable, Sendable {
    /// The network or the bandwidth limit. Only then does compression save time.
    case link
    /// The receiver has a backlog, and decompression would add to it.
    case receiver
}
