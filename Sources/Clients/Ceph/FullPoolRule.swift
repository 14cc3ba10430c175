import ClusterModel
import Foundation

/// Decides which writes may reach an image while an OSD is full (decision 0097).
///
/// Ceph compares only the length of an object, so it accepts writes into holes. This rule accepts a write if it replaces data.
struct FullPoolRule: Sendable {
    /// The allocation unit of an OSD.
    static let blockByteCount = 4_096
    /// The size of a table in a thin disk. A table is allocated in full, but its unused blocks look like holes.
    static let tableByteCount = 64 << 10

    /// How much the writes that look like table updates may still allocate. QEMU must flush its tables before a migration.
    private(set) var reserveByteCount = 32 << 20

    /// Whether a range lies within the metadata of a volume, which must stay writable.
    static func isMetadata(_ range: Range<UInt64>, imageByteCount: UInt64) -> Bool {
        range.upperBound <= VolumeLimits.leadingMetadataByteCount
            || range.lowerBound + VolumeLimits.trailingMetadataByteCount >= imageByteCount
    }

    /// The blocks that a write touches.
    static func blocks(of range: Range<UInt64>, imageByteCount: UInt64) -> Range<UInt64> {
        let size = UInt64(blockByteCount)
        return range.lowerBound / size * size..<min((range.upperBound + size - 1) / size * size, imageByteCount)
    }

    /// Decides on a write, and charges it to the reserve if necessary.
    ///
    /// - Parameters:
    ///   - offset: The position of `data` within `current`.
    ///   - current: The content of the ``blocks(of:imageByteCount:)``. A block of zeros counts as a hole.
    mutating func admits(_ data: UnsafeRawBufferPointer, at offset: Int, over current: UnsafeRawBufferPointer) -> Bool {
        let starts = stride(from: 0, to: current.count, by: Self.blockByteCount)
        let blocks = starts.map { $0..<min($0 + Self.blockByteCount, current.count) }
        let holes = blocks.filter { UnsafeRawBufferPointer(rebasing: current[$0]).isZero }
        if holes.isEmpty { return true }
        let filledCount = holes.count { hole in
            let part = (hole.lowerBound - offset..<hole.upperBound - offset).clamped(to: data.indices)
            return !UnsafeRawBufferPointer(rebasing: data[part]).isZero
        }
        let cost = holes.count * Self.blockByteCount
        guard data.count <= Self.tableByteCount, filledCount < blocks.count, cost <= reserveByteCount else { return false }
        reserveByteCount -= cost
        return true
    }
}

extension UnsafeRawBufferPointer {
    var isZero: Bool { baseAddress.map { isEmpty || self[0] == 0 && memcmp($0, $0 + 1, count - 1) == 0 } ?? true }
}
