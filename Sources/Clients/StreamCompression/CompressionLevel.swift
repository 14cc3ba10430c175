/// Selects the highest zstd level at which the blocks are compressed before the link needs them.
struct CompressionLevel: Hashable, Sendable {
    private static let levels: [Int32] = [1, 3, 6]
    static let windowBlocks = 32
    /// A higher level saves about 7% of the bytes, and two late blocks in a window cost as much.
    private static let toleratedLateBlocks = 1

    private var index = 0
    private var blocks = 0, lateBlocks = 0
    private var goodWindows = 0
    /// Doubles after each level that was too slow, because every attempt sends some blocks uncompressed.
    private var requiredWindows = 1

    var value: Int32 { Self.levels[index] }

    /// Records a compressible block, and whether the link needed it before it was compressed.
    mutating func record(isLate: Bool) {
        blocks += 1
        lateBlocks += isLate ? 1 : 0
        if lateBlocks > Self.toleratedLateBlocks {
            if index > 0 { (index, requiredWindows) = (index - 1, min(requiredWindows * 2, 64)) }
            goodWindows = 0
        } else if blocks == Self.windowBlocks {
            goodWindows += 1
            if goodWindows >= requiredWindows, index + 1 < Self.levels.count { (index, goodWindows) = (index + 1, 0) }
        } else {
            return
        }
        (blocks, lateBlocks) = (0, 0)
    }
}
