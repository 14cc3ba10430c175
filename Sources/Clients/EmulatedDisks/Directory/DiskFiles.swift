import ClusterModel
import Foundation
import Synchronization

/// Manages the files in which a volume directory stores its thick disks (decision 0107).
///
/// Ranges are those of extents, in whole MiB. `apus-diskd` reads the same content from a range before and after it moves to a file.
public final class DiskFiles: Sendable {
    /// The product name with which the emulated disk of a volume directory answers INQUIRY.
    public static let product = "Local directory"
    /// The most data that a start or a resize copies to complete a file.
    static let copyLimit: UInt64 = 256 << 20
    private static let timeout = Duration.seconds(120)

    /// The ranges that were in disk files at one moment.
    public struct Snapshot: Sendable {
        public var ranges: [Range<UInt64>] { map.files.flatMap(\.ranges) }
        fileprivate let map: DiskFileMap

        /// Whether a disk file contains any part of the ranges.
        public func overlaps(_ ranges: [Range<UInt64>]) -> Bool { map.overlaps(ranges) }
    }

    /// Whether QEMU can open a disk as a file.
    public enum Placement: Hashable, Sendable {
        /// The file contains exactly the disk.
        case file(UUID, path: String)
        case unavailable(reason: String)
    }

    private let directory: VolumeDirectory
    private let volume: LocalFile
    private let usesDirectIO: Bool
    private let report: @Sendable (any Error) -> Void

    /// Opens a volume directory. Returns nil for a volume in a file or on a device, and fails if a file or directory is missing.
    ///
    /// - Parameter report: Receives the failures to reserve space. They lose no data, and the next change tries again.
    public static func open(path: String, id: DiskID, report: @escaping @Sendable (any Error) -> Void) async throws -> DiskFiles? {
        guard !HostDevices().isDevicePath(path) else { return nil }
        return try await runBlocking(on: path, within: .seconds(10)) {
            var status = stat()
            guard stat(path, &status) == 0 else { throw EmulatedDiskError(cannot: "open \(path)") }
            return status.st_mode & S_IFMT == S_IFDIR ? try DiskFiles(path: path, id: id, report: report) : nil
        }
    }

    private init(path: String, id: DiskID, report: @escaping @Sendable (any Error) -> Void) throws {
        let (volume, label) = try HostDevices().open(path, id: id)
        (self.volume, self.report) = (volume, report)
        usesDirectIO = volume.enableDirectIO(blockByteCount: label.blockByteCount)
        directory = try VolumeDirectory(path, id: id)
    }

    /// Reads the map, after all earlier changes have ended.
    public func snapshot() async throws -> Snapshot { try await edit { Snapshot(map: $0.map) } }

    /// Creates the file of a disk whose space was just allocated. The previous content of that space is lost.
    ///
    /// - Returns: The failure, if the disk stays in the volume file.
    /// - Throws: If the directory does not respond. The change may then still be running, so the disk must not be used.
    public func create(_ range: Range<UInt64>) async throws -> EmulatedDiskError? {
        guard usesDirectIO else { return nil }
        return try await edit { [self] editor in
            defer { settle(&editor) }
            do { _ = try editor.separate([range], copyLimit: nil) } catch let error as EmulatedDiskError { return error }
            return nil
        }
    }

    /// Completes the file of a disk with the space that the disk has in the volume file. No device may map that space.
    ///
    /// - Throws: If the directory does not respond. The change may then still be running, so the disk must not be used.
    public func place(_ ranges: [Range<UInt64>]) async throws -> Placement {
        guard usesDirectIO else { return .unavailable(reason: "The file system of \(directory.path) does not support direct I/O.") }
        return try await edit { [self] editor in
            do {
                let file = try editor.separate(ranges, copyLimit: Self.copyLimit)
                settle(&editor)
                guard let file else { return .unavailable(reason: "The disk has no file of its own. To create one, move the disk.") }
                return .file(file, path: try directory.reachablePath(of: file))
            } catch let error as EmulatedDiskError { return .unavailable(reason: error.description) }
        }
    }

    /// Deletes the content of free ranges from the files.
    ///
    /// - Parameter free: Ranges that had no user at some moment after the snapshot, and that are not adjacent to each other.
    /// - Returns: false if the files have changed since the snapshot. Nothing is deleted then.
    public func release(_ free: [Range<UInt64>], of snapshot: Snapshot) async throws -> Bool {
        try await edit { [self] editor in
            guard editor.map.generation == snapshot.map.generation else { return false }
            try editor.release(free)
            settle(&editor)
            return true
        }
    }

    /// Makes the user of a VM the owner of a file. It blocks.
    public func grant(_ file: UUID, to user: UInt32) throws { try directory.setOwner(of: file, to: user) }

    /// Returns a file to the user of this process. It blocks.
    public func revoke(_ file: UUID) throws { try directory.setOwner(of: file, to: geteuid()) }

    /// Completes an interrupted change, and revokes the access to all files that are not in use, as after a power failure.
    public func recover(keeping granted: Set<UUID>) async throws {
        try await edit { [self] editor in
            for file in editor.map.files where !granted.contains(file.id) { try revoke(file.id) }
            try directory.hideFileNames()
            settle(&editor)
        }
    }

    private func settle(_ editor: inout DiskFileEditor) {
        do {
            // After a failed commit, only the directory knows which map is in force.
            editor = try DiskFileEditor(directory, volume: volume)
            try editor.settle()
        } catch { report(error) }
    }

    private final class Caller: Sendable {
        let hasLeft = Atomic(false)
    }

    /// Runs `body` under the lock. After a timeout or a cancellation, it ends at the next step, before a later call can begin.
    private func edit<Value: Sendable>(_ body: @escaping @Sendable (inout DiskFileEditor) throws -> Value) async throws -> Value {
        let caller = Caller()
        defer { caller.hasLeft.store(true, ordering: .sequentiallyConsistent) }
        return try await runBlocking(on: directory.path, within: Self.timeout) { [self] in
            func requireCaller() throws { if caller.hasLeft.load(ordering: .sequentiallyConsistent) { throw CancellationError() } }
            let lock = try directory.lock()
            defer { directory.unlock(lock) }
            try requireCaller()
            var editor = try DiskFileEditor(directory, volume: volume) { _ in try requireCaller() }
            return try body(&editor)
        }
    }
}
