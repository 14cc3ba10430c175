import ArgumentParser
import ClusterAPI
import ClusterModel
import DurableFiles
import EmulatedDisks
import Foundation

/// Selects and checks the location and size of the volume of `apus init`.
enum FirstVolume {
    /// Outside the state directory, which a purge of the package deletes.
    /// It is a file on servers that an earlier version has set up, and a directory on new ones (decision 0107).
    static let defaultPath = "/var/lib/apus-volumes/local.img"

    /// Returns nil if the cluster already has the requested volume.
    static func request(for options: InitCommand, existing: [DiskID: String]) async throws -> AddLocalVolumeRequest? {
        guard existing.isEmpty || options.volume != nil || options.size != nil || options.label != nil else { return nil }
        let path = URL(fileURLWithPath: options.volume ?? defaultPath).standardized.path
        let found = try await LocalDiskStore.identify(at: path)
        if let found, let size = options.size, size != found.byteCount {
            throw CommandFailure(
                message: "\(path) already exists with \(Units.bytes(found.byteCount)). Omit --size. To enlarge it, use `apus disk grow`.")
        }
        guard existing.isEmpty else {
            if let found, let label = existing[found.id], options.label ?? label == label { return nil }
            throw CommandFailure(
                message: "This server already has a volume (\(existing.values.sorted().joined(separator: ", "))). "
                    + "Omit --volume, --size and --label. To add another volume, use `apus disk add local`.")
        }
        var request = AddLocalVolumeRequest(path: path, label: options.label ?? "local", byteCount: nil)
        guard found == nil else { return request }
        let needsSize = (!FileManager.default.fileExists(atPath: path) || InputFile.isDirectory(path)) && !path.hasPrefix("/dev/")
        request.byteCount = try options.size ?? (needsSize ? defaultSize(at: path, freeBytes: freeBytes(at: path)) : nil)
        try await LocalDiskStore.check(at: path, byteCount: request.byteCount)
        return request
    }

    /// Creates the directory of a volume unless its path exists, because the node would create a file. The users of VMs must enter it.
    static func createDirectory(at path: String) throws {
        for path in [(path as NSString).deletingLastPathComponent, path] where !FileManager.default.fileExists(atPath: path) {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        }
    }

    /// Half of the free space, in whole GiB. The host needs the rest for images, and to buffer backups and replication.
    static func defaultSize(at path: String, freeBytes: UInt64) throws -> UInt64 {
        let gibibytes = (freeBytes / 2) >> 30
        guard gibibytes > 0 else {
            throw CommandFailure(
                message: "The file system of \(path) has only \(Units.bytes(freeBytes)) free. Select another location with --volume.")
        }
        return gibibytes << 30
    }

    /// The free space in the nearest directory that exists.
    private static func freeBytes(at path: String) throws -> UInt64 {
        do { return try FileSystemSpace(at: path).availableBytes } catch {
            guard error.code == ENOENT, path != "/" else {
                throw CommandFailure(message: "Cannot access \(path): \(error). Check the path of --volume.")
            }
            return try freeBytes(at: (path as NSString).deletingLastPathComponent)
        }
    }
}
