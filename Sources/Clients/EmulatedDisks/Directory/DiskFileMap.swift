import ClusterModel
import Foundation

/// Records which ranges of a volume are stored in disk files. All other ranges are in the volume file (decision 0107).
///
/// This is a stored format. Offsets are those of extents, which exclude the label.
struct DiskFileMap: Hashable, Sendable, Codable {
    /// The file of one thick disk. It contains its ranges one after the other.
    struct File: Hashable, Sendable, Codable {
        var id: UUID
        /// Empty while the file is being created or deleted.
        var ranges: [Range<UInt64>]
    }

    static let currentVersion = 1

    var version = currentVersion
    var disk: DiskID
    /// Increases with each change.
    var generation: UInt64 = 0
    var files: [File] = []
    /// Ranges that are being copied to a file. A request for them must hold the lock of the directory.
    var moving: [Range<UInt64>] = []
    /// Ranges that have changed their file, and whose reserved space has yet to follow.
    var unsettled: [Range<UInt64>] = []

    /// Whether this version can use the map: the ranges are whole MiB, and each is in one file at most.
    var isValid: Bool {
        let ranges = files.flatMap(\.ranges).sorted { $0.lowerBound < $1.lowerBound }
        return version == Self.currentVersion && Set(files.map(\.id)).count == files.count
            && (ranges + unsettled).allSatisfy {
                !$0.isEmpty && ($0.lowerBound | $0.upperBound) % (1 << 20) == 0 && $0.upperBound <= 1 << 60
            }
            && zip(ranges, ranges.dropFirst()).allSatisfy { $0.upperBound <= $1.lowerBound }
    }

    /// Whether a disk file contains any part of the ranges.
    func overlaps(_ ranges: [Range<UInt64>]) -> Bool { files.contains { $0.ranges.contains { ranges.contains(where: $0.overlaps) } } }

    /// Plans how a disk gets a file with exactly its ranges.
    ///
    /// - Returns: The file that holds the start of the disk, if there is one, and the ranges to append to it from the volume file.
    ///   nil if the disk is only a part of a file, or has parts in other files.
    func completion(of ranges: [Range<UInt64>]) -> (file: File?, missing: [Range<UInt64>])? {
        let file = files.first { !$0.ranges.isEmpty && $0.ranges.first?.lowerBound == ranges.first?.lowerBound }
        let present = file?.ranges ?? []
        let (head, missing) = ranges.split(atByte: present.byteCount)
        return head.coalesced == present.coalesced && !overlaps(missing) ? (file, missing) : nil
    }
}

/// Finds the locations of a range in logarithmic time.
struct DiskFileIndex: Sendable {
    /// A part of a volume that is contiguous in one file.
    struct Piece: Hashable, Sendable {
        var range: Range<UInt64>
        /// nil for the volume file.
        var file: UUID?
        /// The position in that file.
        var offset: UInt64
    }

    /// In ascending order.
    private let mapped: [Piece]

    init(_ map: DiskFileMap) {
        var pieces: [Piece] = []
        for file in map.files {
            var offset: UInt64 = 0
            for range in file.ranges {
                pieces.append(Piece(range: range, file: file.id, offset: offset))
                offset += range.byteCount
            }
        }
        mapped = pieces.sorted { $0.range.lowerBound < $1.range.lowerBound }
    }

    /// Splits a range at the boundaries of the files.
    func pieces(of range: Range<UInt64>) -> [Piece] {
        var (next, limit) = (0, mapped.count)
        while next < limit {
            let middle = (next + limit) / 2
            if mapped[middle].range.upperBound <= range.lowerBound { next = middle + 1 } else { limit = middle }
        }
        var pieces: [Piece] = []
        var start = range.lowerBound
        while start < range.upperBound {
            let end: UInt64
            if next < mapped.count, mapped[next].range.contains(start) {
                let whole = mapped[next]
                end = min(whole.range.upperBound, range.upperBound)
                pieces.append(Piece(range: start..<end, file: whole.file, offset: whole.offset + (start - whole.range.lowerBound)))
                next += 1
            } else {
                end = min(next < mapped.count ? mapped[next].range.lowerBound : .max, range.upperBound)
                pieces.append(Piece(range: start..<end, file: nil, offset: LocalDiskStore.dataOffset + start))
            }
            start = end
        }
        return pieces
    }
}

extension Range<UInt64> {
    var byteCount: UInt64 { upperBound - lowerBound }
}

/// The ranges of one disk or file, in the order of its bytes.
extension [Range<UInt64>] {
    var byteCount: UInt64 { reduce(0) { $0 + $1.byteCount } }

    /// The same sequence of bytes in the fewest ranges.
    var coalesced: Self {
        reduce(into: []) { result, range in
            if let last = result.last, last.upperBound == range.lowerBound {
                result[result.count - 1] = last.lowerBound..<range.upperBound
            } else {
                result.append(range)
            }
        }
    }

    /// Returns the first `position` bytes, and the rest.
    func split(atByte position: UInt64) -> (head: Self, tail: Self) {
        var (head, tail, left): (Self, Self, UInt64) = ([], [], position)
        for range in self {
            let middle = range.lowerBound + Swift.min(left, range.byteCount)
            left -= middle - range.lowerBound
            if range.lowerBound < middle { head.append(range.lowerBound..<middle) }
            if middle < range.upperBound { tail.append(middle..<range.upperBound) }
        }
        return (head, tail)
    }

    /// Removes the bytes at the end that `free` covers. The ranges of `free` must not be adjacent to each other.
    func trimmed(by free: Self) -> Self {
        var rest = self
        while let last = rest.last, let gap = free.first(where: { $0.contains(last.upperBound - 1) }) {
            rest.removeLast()
            if last.lowerBound < gap.lowerBound { return rest + [last.lowerBound..<gap.lowerBound] }
        }
        return rest
    }
}
