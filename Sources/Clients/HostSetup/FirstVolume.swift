import ClusterModel
import DurableFiles
import EmulatedDisks
import Foundation

/// The location and size of the first volume of a single server.
public struct FirstVolume: Hashable, Sendable {
    /// Outside the state directory, which a purge of the package deletes.
    /// It is a file on servers that an earlier version has set up, and a directory on new ones (decision 0107).
    public static let defaultPath = "/var/lib/apus-volumes/local.img"

    public let path: String
    public let label: String
    /// nil for a block device or an existing volume.
    public private(set) var byteCount: UInt64?

    /// Fills in the defaults and checks the location. It changes nothing.
    ///
    /// - Parameter existing: The labels of the volumes that the cluster uses.
    /// - Returns: nil if the cluster already has the requested volume.
    public static func plan(path: String?, label: String?, byteCount: UInt64?, existing: [DiskID: String]) async throws -> FirstVolume? {
        guard existing.isEmpty || path != nil || byteCount != nil || label != nil else { return nil }
        let path = URL(fileURLWithPath: path ?? defaultPath).standardized.path
        let found = try await LocalDiskStore.identify(at: path)
        if let found, let byteCount, byteCount != found.byteCount {
            throw SetupError(
                message: "\(path) already exists with \(Quantity.text(bytes: found.byteCount)). Omit the size. You can enlarge it later.")
        }
        guard existing.isEmpty else {
            if let found, let known = existing[found.id], label ?? known == known { return nil }
            throw SetupError(
                message: "This server already has a volume (\(existing.values.sorted().joined(separator: ", "))). "
                    + "Omit the path, size and label. To add another volume, use `apus disk add local PATH --label LABEL`.")
        }
        var volume = FirstVolume(path: path, label: label ?? "local")
        guard found == nil else { return volume }
        var isDirectory: ObjCBool = false
        let isFile = FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && !isDirectory.boolValue
        volume.byteCount =
            try byteCount ?? (isFile || path.hasPrefix("/dev/") ? nil : defaultSize(at: path, freeBytes: freeBytes(at: path)))
        try await LocalDiskStore.check(at: path, byteCount: volume.byteCount)
        return volume
    }

    /// Creates the directory of a volume unless its path exists, because the node would create a file. The users of VMs must enter it.
    public static func createDirectory(at path: String) throws {
        for path in [(path as NSString).deletingLastPathComponent, path] where !FileManager.default.fileExists(atPath: path) {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        }
    }

    /// Half of the free space, in whole GiB. The host needs the rest for images, and to buffer backups and replication.
    static func defaultSize(at path: String, freeBytes: UInt64) throws -> UInt64 {
        let gibibytes = (freeBytes / 2) >> 30
        guard gibibytes > 0 else {
            throw SetupError(
                message: "The file system of \(path) has only \(freeBytes >> 20) MiB free. Select another location for the volume.")
        }
        return gibibytes << 30
    }

    /// The free space in the nearest directory that exists.
    private static func freeBytes(at path: String) throws -> UInt64 {
        do { return try FileSystemSpace(at: path).availableBytes } catch {
            guard error.code == ENOENT, path != "/" else {
                throw SetupError(message: "Cannot access \(path): \(error). Check the path of the volume.")
            }
            return try freeBytes(at: (path as NSString).deletingLastPathComponent)
        }
    }
}
