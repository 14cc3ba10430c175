extension Extent {
    /// Creates an extent from a range of bytes.
    public init(disk: DiskID, _ range: Range<UInt64>) {
        self.init(disk: disk, byteOffset: range.lowerBound, byteCount: range.upperBound - range.lowerBound)
    }

    /// The bytes of the disk that the extent covers.
    public var byteRange: Range<UInt64> { byteOffset..<byteOffset + byteCount }
}

/// Set operations on the bytes that extents cover. The results are sorted, and no two of their extents overlap or touch.
extension [Extent] {
    /// The same bytes in the fewest extents.
    public var merged: [Extent] {
        var result: [Extent] = []
        for extent in sorted(by: { ($0.disk, $0.byteOffset) < ($1.disk, $1.byteOffset) }) where extent.byteCount > 0 {
            if let last = result.last, last.disk == extent.disk, extent.byteOffset <= last.byteRange.upperBound {
                result[result.count - 1].byteCount = Swift.max(last.byteCount, extent.byteRange.upperBound - last.byteOffset)
            } else {
                result.append(extent)
            }
        }
        return result
    }

    /// The bytes that `others` do not cover.
    public func excluding(_ others: [Extent]) -> [Extent] {
        var gaps = others.merged[...]
        var result: [Extent] = []
        for extent in merged {
            var start = extent.byteOffset
            let end = extent.byteRange.upperBound
            while let gap = gaps.first, (gap.disk, gap.byteOffset) < (extent.disk, end) {
                if gap.disk == extent.disk {
                    if start < gap.byteOffset { result.append(Extent(disk: extent.disk, start..<gap.byteOffset)) }
                    start = Swift.max(start, gap.byteRange.upperBound)
                    // This gap can also cover the next extent.
                    if start >= end { break }
                }
                gaps.removeFirst()
            }
            if start < end { result.append(Extent(disk: extent.disk, start..<end)) }
        }
        return result
    }
}
