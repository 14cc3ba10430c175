import DiskImages
import Foundation

/// Keeps what a guest writes over while its disk is backed up: a file without a name on the node's own disk, which is gone when nobody has it open.
///
/// It is only as large as that. Before it takes the last room from the node itself it fails, and the backup with it; the guest goes on.
package struct SpareRoom: ImageBytes {
    /// What the file is used for, which selects the error message.
    package enum Purpose: Sendable { case backup, replication }

    private let purpose: Purpose
    private let file: NewImageFile
    private let folder: String

    /// - Parameters:
    ///   - folder: On the node's own disk.
    ///   - byteCount: Of the guest's disk.
    package init(in folder: String, byteCount: UInt64, for purpose: Purpose = .backup) async throws {
        (self.folder, self.purpose) = (folder, purpose)
        let path = "\(folder)/spare-\(UUID().uuidString)"
        file = try await NewImageFile.make(path: path, byteCount: byteCount, calls: FileCalls(about: folder))
        // It can be written all the same, and a service that dies leaves nothing.
        try await file.discard()
    }

    package var byteCount: UInt64 { file.byteCount }
    package var blockByteCount: Int { file.blockByteCount }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] { try await file.read(at: offset, count: count) }
    package func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        guard Self.hasRoom(folder) else {
            guard purpose == .backup else {
                throw ImageProblem(folder, "has no free space for the changed blocks of a replication cycle. Free up space there.")
            }
            throw ImageProblem(
                folder,
                "has no free space for the blocks that the guest has overwritten since the backup started. "
                    + "Free up space there, or back up when the guest writes less."
            )
        }
        try await file.write(bytes, at: offset)
    }
    package func zero(at offset: UInt64, count: UInt64) async throws { try await file.zero(at: offset, count: count) }
    package func synchronize() async throws {}

    /// A twentieth stays free, or 5 GiB of a large disk.
    private static func hasRoom(_ folder: String) -> Bool {
        var facts = statvfs()
        guard statvfs(folder, &facts) == 0 else { return false }
        let (free, all) = (UInt64(facts.f_bavail) * UInt64(facts.f_frsize), UInt64(facts.f_blocks) * UInt64(facts.f_frsize))
        return free > min(all / 20, 5 << 30)
    }
}
