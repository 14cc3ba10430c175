import Foundation

/// The progress of a pass, which the replica stores with the blocks that it has received. The property names are a stored format.
///
/// A block before its disk's offset differs from the replica only if it was written since ``point``. Any other block differs only if it
/// was written since ``previous``. Blocks that arrive after the checkpoint are newer, so both statements remain true.
struct CycleCheckpoint: Hashable, Sendable, Codable {
    /// Names the dirty bitmap that started with this pass.
    var point: UUID
    /// The ``point`` of the last complete pass; nil for the replica's newest recovery point.
    var previous: UUID?
    /// The size of the entire pass.
    var byteCount: UInt64?
    /// The first offset that was not sent, by disk name. Complete disks are absent.
    var offsets: [String: UInt64] = [:]

    /// The bitmaps that a cycle needs to resume.
    var points: [UUID] { [point, previous].compactMap(\.self) }
}
