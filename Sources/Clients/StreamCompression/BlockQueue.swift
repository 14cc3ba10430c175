/// The blocks between the thread that reads a stream, the threads that compress it and its sender. ``BlockReader`` holds the lock.
struct BlockQueue {
    /// Compression continues for this long after the link has delayed a block, because links take data in bursts.
    private static let linkLimitHold = Duration.milliseconds(100)
    private static let sizeInterval = Duration.milliseconds(50)

    private let allowsCompression: Bool
    private var blocks: [Block] = []
    private var unused: [Block] = []
    private var level = CompressionLevel()
    private var size = QueueSize()
    private var recent = StreamTotals()
    private var recentSince = ContinuousClock.now
    private var linkLimitedAt: ContinuousClock.Instant?

    init(allowsCompression: Bool) { self.allowsCompression = allowsCompression }

    var isEmpty: Bool { blocks.isEmpty }
    var isCompressing: Bool { allowsCompression && linkLimitedAt.map { .now - $0 < Self.linkLimitHold } == true }

    mutating func note(_ bottleneck: Bottleneck) { linkLimitedAt = bottleneck == .link ? .now : nil }

    /// Returns the block to which the reading thread can append, or nil if the queue is full.
    mutating func beginFilling() -> Block? {
        if blocks.last?.isFull != false {
            guard blocks.count < (isCompressing ? size.blockCount : 2) else { return nil }
            // A thread can still be compressing a block that was sent uncompressed.
            let block = unused.lastIndex { $0.compression != .running }.map { unused.remove(at: $0) } ?? Block()
            (block.byteCount, block.capacity, block.compression) = (0, size.blockBytes, .pending)
            blocks.append(block)
        }
        blocks.last?.isFilling = true
        return blocks.last
    }

    mutating func endFilling(_ block: Block, addedBytes: Int) {
        block.isFilling = false
        block.byteCount += addedBytes
        if block.byteCount == 0 { unused.append(blocks.removeLast()) }
    }

    /// The newest full block that is not compressed, because the sender will need that one last.
    var nextToCompress: Block? { isCompressing ? blocks.last { $0.isFull && $0.compression == .pending } : nil }

    mutating func beginCompressing() -> (block: Block, level: Int32)? {
        guard let block = nextToCompress else { return nil }
        block.compression = .running
        return (block, level.value)
    }

    /// Removes the oldest block, however full or compressed it is.
    mutating func take() -> (OutgoingBlock, StreamTotals)? {
        guard let block = blocks.first, !block.isFilling else { return nil }
        blocks.removeFirst()
        if isCompressing, block.isFull, block.compression != .useless {
            level.record(isLate: block.compression == .pending || block.compression == .running)
        }
        let frame = block.makeFrame()
        let totals = StreamTotals(uncompressedBytes: UInt64(block.byteCount), sentBytes: UInt64(frame.count - BlockHeader.byteCount))
        recent += totals
        let elapsed = ContinuousClock.now - recentSince
        if elapsed >= Self.sizeInterval { (size, recent, recentSince) = (QueueSize(totals: recent, in: elapsed), StreamTotals(), .now) }
        return (OutgoingBlock(block: block, frame: frame), totals)
    }

    mutating func recycle(_ block: Block) { unused.append(block) }
}
