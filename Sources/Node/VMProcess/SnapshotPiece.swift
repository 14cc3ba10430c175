import ClusterAPI
import ClusterModel
import Foundation

/// What one thin disk keeps of a machine's snapshot.
package struct SnapshotPiece: Hashable, Sendable {
    package var disk: String
    package var snapshot: SnapshotName
    package var takenAt: Date
    package init(disk: String, snapshot: SnapshotName, takenAt: Date) {
        self.disk = disk
        self.snapshot = snapshot
        self.takenAt = takenAt
    }
}

extension MachineSnapshot {
    /// Far more than lies between the first disk of a snapshot and its last one, in seconds.
    private static let longestGap: TimeInterval = 15 * 60

    /// The snapshots of a machine, the oldest first. Each has the disks that there were when it was taken, whatever became of the others.
    ///
    /// Earlier versions let a name be used again while some disks still had a snapshot of that name. The latest counts, without the disks that
    /// only have the other.
    /// - Parameter duration: The longest time that the snapshot of one disk can take.
    package static func all(of pieces: [SnapshotPiece], duration: Duration = .zero) -> [MachineSnapshot] {
        Dictionary(grouping: pieces, by: \.snapshot).compactMap { name, pieces in
            var takenAt: Date?
            var disks: Set<String> = []
            for piece in pieces.sorted(by: { $0.takenAt > $1.takenAt }) {
                if let takenAt, takenAt.timeIntervalSince(piece.takenAt) > max(longestGap, duration / .seconds(1)) { break }
                takenAt = piece.takenAt
                disks.insert(piece.disk)
            }
            return takenAt.map { MachineSnapshot(name: name, takenAt: $0, disks: disks.sorted()) }
        }.sorted { ($0.takenAt, $0.name) < ($1.takenAt, $1.name) }
    }
}
