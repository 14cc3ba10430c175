/// A set of byte ranges on each disk of a VM, which is consumed in ascending order.
public struct DiskRanges: Sendable {
    /// Disjoint and in descending order, so that removing the first range takes constant time.
    private var disks: [String: [Range<UInt64>]] = [:]

    public init() {}

    /// The ranges of a disk, in ascending order.
    public subscript(disk: String) -> [Range<UInt64>] { disks[disk, default: []].reversed() }

    /// The size of all ranges.
    public var byteCount: UInt64 { disks.values.joined().reduce(0) { $0 + ($1.upperBound - $1.lowerBound) } }

    /// Whether a range of the disk contains the offset.
    public func contains(_ offset: UInt64, of disk: String) -> Bool {
        var ranges = disks[disk, default: []][...]
        while !ranges.isEmpty {
            let middle = ranges.startIndex + ranges.count / 2
            if ranges[middle].contains(offset) { return true }
            ranges = offset < ranges[middle].lowerBound ? ranges[(middle + 1)...] : ranges[..<middle]
        }
        return false
    }

    /// Adds ranges, and merges those that are at most `gap` bytes apart.
    public mutating func insert(_ ranges: [Range<UInt64>], of disk: String, bridging gap: UInt64 = 0) {
        var merged: [Range<UInt64>] = []
        for range in (self[disk] + ranges).sorted(by: { $0.lowerBound < $1.lowerBound }) where !range.isEmpty {
            if let last = merged.last, range.lowerBound <= last.upperBound + gap {
                merged[merged.count - 1] = last.lowerBound..<max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }
        disks[disk] = merged.reversed()
    }

    /// Returns at most `limit` bytes of the first range.
    public func first(of disk: String, limit: Int) -> Range<UInt64>? {
        disks[disk]?.last.map { $0.lowerBound..<min($0.upperBound, $0.lowerBound + UInt64(limit)) }
    }

    /// Returns the first ranges, up to a total of `limit` bytes.
    public func prefix(of disk: String, limit: Int) -> [Range<UInt64>] {
        var (ranges, remaining) = ([Range<UInt64>](), limit)
        for range in disks[disk, default: []].reversed() {
            guard remaining > 0 else { break }
            ranges.append(range.prefix(remaining))
            remaining -= range.count
        }
        return ranges
    }

    /// Removes all bytes before an offset.
    public mutating func remove(upTo end: UInt64, of disk: String) {
        while let first = disks[disk]?.last, first.lowerBound < end {
            disks[disk]?.removeLast()
            if end < first.upperBound { disks[disk]?.append(end..<first.upperBound) }
        }
    }
}
