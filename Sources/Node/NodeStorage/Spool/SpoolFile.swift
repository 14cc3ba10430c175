import DiskImages
import DurableFiles
import Foundation

/// An unlinked sparse file on the system disk. Writes fail before the file system is full.
package struct SpoolFile: ImageBytes {
    private let file: NewImageFile
    private let directory: String

    package init(in directory: String, byteCount: UInt64) async throws {
        self.directory = directory
        let path = "\(directory)/spool-\(UUID().uuidString)"
        file = try await NewImageFile.make(path: path, byteCount: byteCount, calls: FileCalls(about: directory))
        // The file stays writable, and a crash leaves nothing behind.
        try await file.discard()
    }

    package var byteCount: UInt64 { file.byteCount }
    package var blockByteCount: Int { file.blockByteCount }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] { try await file.read(at: offset, count: count) }
    package func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        guard hasFreeSpace else { throw ImageProblem(directory, "has no free space for the changed blocks of a VM. Free up space there.") }
        try await file.write(bytes, at: offset)
    }
    package func zero(at offset: UInt64, count: UInt64) async throws { try await file.zero(at: offset, count: count) }
    package func synchronize() async throws {}

    /// The reserve is 5%, or 5 GiB if that is less.
    private var hasFreeSpace: Bool {
        guard let space = try? FileSystemSpace(at: directory) else { return false }
        return space.availableBytes > min(space.totalBytes / 20, 5 << 30)
    }
}
