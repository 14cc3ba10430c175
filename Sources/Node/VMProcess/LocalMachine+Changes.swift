import QEMU
import QMP

/// Where the guest writes between two backups, so that the second need not read the rest. QEMU notes it for as long as it runs, and
/// takes that along in a migration: a machine that was started again is read as a whole once.
extension LocalMachine {
    /// Two bitmaps of each disk: what was written since a backup, and from the next one on.
    package struct ChangeNotes: Sendable {
        /// That of the last backup, which may have been made by another QEMU.
        package var last: String?
        package var next: String
        /// What the names of all begin with that nobody needs after the next backup.
        var family: String

        package init(last: String?, next: String, family: String) { (self.last, self.next, self.family) = (last, next, family) }

        /// Bytes for one bit.
        fileprivate static let granularity: UInt32 = 4 << 20
    }

    /// Begins the next notes. To be done before the moment that a backup is of: what is noted too early is only read once more.
    ///
    /// What an earlier backup has left goes here: also one that failed, or whose service died.
    ///
    /// - Parameter disks: QEMU's names of them.
    /// - Returns: Those of which it knows all changes since the last backup.
    func beginNotes(_ notes: ChangeNotes, on disks: [String]) async throws -> Set<String> {
        var complete: Set<String> = []
        for node in try await monitor.execute(.queryNamedBlockNodes) {
            guard let disk = node.nodeName, disks.contains(disk) else { continue }
            for bitmap in node.bitmaps ?? [] {
                guard let name = bitmap.name else { continue }
                // One that was told to stop belongs to a backup that was not finished.
                if name == notes.last, bitmap.isRecording {
                    complete.insert(disk)
                } else if name == notes.last || name.hasPrefix(notes.family) {
                    try await monitor.execute(.bitmapRemove(name, of: disk))
                }
            }
            try await monitor.execute(.bitmapAdd(notes.next, to: disk, granularity: ChangeNotes.granularity))
        }
        return complete
    }
}
