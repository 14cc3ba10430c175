/// Selects the blocks that a comparison of a disk with its replica examines. It skips the blocks that are zero at both sites.
public struct ComparisonPlan: Sendable {
    /// Consecutive blocks that can contain data at one site or at both.
    public struct Segment: Hashable, Sendable {
        public var range: Range<UInt64>
        /// Whether the sender must read the blocks.
        public var hasLocalData: Bool
        /// Whether the replica must hash the blocks.
        public var hasRemoteData: Bool
    }

    /// The part of the range that no batch has covered.
    private var remaining: Range<UInt64>
    private var local: ArraySlice<Range<UInt64>>
    private var remote: ArraySlice<Range<UInt64>>

    /// Plans a range that starts at a block boundary. The lists can be unordered and unaligned, and can exceed the range.
    public init(_ range: Range<UInt64>, localZeros: [Range<UInt64>], remoteData: [Range<UInt64>], blockBytes: UInt64) {
        func blocks(of ranges: [Range<UInt64>]) -> ArraySlice<Range<UInt64>> {
            let aligned: [Range<UInt64>] = ranges.filter { $0.overlaps(range) }.map { part in
                let end: UInt64 = min(part.upperBound, range.upperBound) + blockBytes - 1
                return (part.lowerBound / blockBytes * blockBytes..<end / blockBytes * blockBytes).clamped(to: range)
            }
            return aligned.sorted { $0.lowerBound < $1.lowerBound }[...]
        }
        var (localData, offset) = ([Range<UInt64>](), range.lowerBound)
        for zeros in localZeros.sorted(by: { $0.lowerBound < $1.lowerBound }) + [range.upperBound..<UInt64.max] {
            if offset < zeros.lowerBound { localData.append(offset..<zeros.lowerBound) }
            offset = max(offset, zeros.upperBound)
        }
        (remaining, local, remote) = (range, blocks(of: localData), blocks(of: remoteData))
    }

    /// Returns the next segments in ascending order, or none at the end.
    ///
    /// - Parameter limit: Their maximum total size; a multiple of the block size.
    public mutating func nextBatch(limit: Int) -> [Segment] {
        var (batch, space) = ([Segment](), limit)
        while space > 0, !remaining.isEmpty {
            let (start, last) = (remaining.lowerBound, remaining.upperBound)
            local = local.drop { $0.upperBound <= start }
            remote = remote.drop { $0.upperBound <= start }
            let (here, there) = (local.first ?? last..<last, remote.first ?? last..<last)
            let (isLocal, isRemote) = (here.contains(start), there.contains(start))
            var range = start..<min(isLocal ? here.upperBound : here.lowerBound, isRemote ? there.upperBound : there.lowerBound)
            if isLocal || isRemote {
                range = range.prefix(space)
                space -= range.count
                batch.append(Segment(range: range, hasLocalData: isLocal, hasRemoteData: isRemote))
            }
            remaining = range.upperBound..<last
        }
        return batch
    }
}
