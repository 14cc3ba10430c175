import CLocalDisk
import ClusterModel
import DurableFiles
import Foundation

/// The open directory of a local volume (decision 0107). It remains usable if the directory is renamed. All methods block.
///
/// | Entry | Content |
/// |---|---|
/// | `volume.img` | The label, the volume metadata, and all data that is not in a disk file |
/// | `disks.json` | The ``DiskFileMap`` |
/// | `disks/UUID.raw` | One thick disk |
final class VolumeDirectory: Sendable {
    static let volumeName = "volume.img"
    private static let mapName = "disks.json"
    private static let filesName = "disks"

    let path: String
    private let id: DiskID
    private let descriptor: Int32
    /// Leads to the directory under its current name.
    private var anchor: String { "/proc/self/fd/\(descriptor)/" }

    static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    init(_ path: String, id: DiskID) throws(EmulatedDiskError) {
        let descriptor = Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw EmulatedDiskError(cannot: "open \(path)") }
        (self.path, self.id, self.descriptor) = (path, id, descriptor)
    }
    deinit { close(descriptor) }

    /// Creates the entries other than the volume file.
    func initialize() throws(EmulatedDiskError) {
        guard mkdirat(descriptor, Self.filesName, 0o700) == 0 else { throw EmulatedDiskError(cannot: "create \(path)/\(Self.filesName)") }
        try store(DiskFileMap(disk: id))
    }

    /// Deletes the entries of a volume that has no disk files.
    func clear() throws(EmulatedDiskError) {
        try remove(Self.filesName, flags: AT_REMOVEDIR)
        try remove(Self.mapName)
        try remove(Self.volumeName)
    }

    /// Waits until no other thread or process changes the directory. Pass the result to ``unlock(_:)``.
    func lock() throws(EmulatedDiskError) -> Int32 {
        // The lock belongs to an open file description, so each holder needs its own.
        let lock = openat(descriptor, ".", O_RDONLY | O_CLOEXEC)
        guard lock >= 0 else { throw EmulatedDiskError(cannot: "open \(path)") }
        while flock(lock, LOCK_EX) != 0 {
            guard errno != EINTR else { continue }
            let error = EmulatedDiskError(cannot: "lock \(path)")
            close(lock)
            throw error
        }
        return lock
    }

    func unlock(_ lock: Int32) {
        // A child process that is starting has a copy of the descriptor.
        flock(lock, LOCK_UN)
        close(lock)
    }

    // MARK: The map

    /// Returns the map and the file that it was read from, for ``isCurrent(_:)``.
    func loadMap() throws(EmulatedDiskError) -> (map: DiskFileMap, source: LocalFile) {
        let file = try open(Self.mapName, flags: O_RDONLY)
        let bytes = try file.read(at: 0, count: Int(min(try file.byteCount(), 16 << 20)))
        guard let map = try? JSONDecoder().decode(DiskFileMap.self, from: Data(bytes)), map.isValid, map.disk == id else {
            throw EmulatedDiskError(
                "\(file.path) is damaged, belongs to another volume, or needs a newer version of Apus. Restore the complete directory.")
        }
        return (map, file)
    }

    /// Whether the map was not replaced. While `source` is open, no other file can get its inode number.
    func isCurrent(_ source: LocalFile) -> Bool {
        var (held, named) = (stat(), stat())
        return fstat(source.descriptor, &held) == 0 && fstatat(descriptor, Self.mapName, &named, 0) == 0 && held.st_ino == named.st_ino
    }

    /// Replaces the map atomically and durably.
    func store(_ map: DiskFileMap) throws(EmulatedDiskError) {
        guard map.isValid, let json = try? JSONEncoder().encode(map) else {
            throw EmulatedDiskError("Cannot change \(path)/\(Self.mapName): the ranges overlap, or are not whole MiB.")
        }
        do { try DurableFile.replace(anchor + Self.mapName, with: [UInt8](json)) } catch {
            throw EmulatedDiskError(cannot: "write \(path)/\(Self.mapName)", code: error.code)
        }
    }

    /// Makes the current map durable. The process that replaced it may have failed before it did that.
    func flushMap() throws(EmulatedDiskError) { try flush(".") }

    // MARK: Files

    func open(_ file: UUID) throws(EmulatedDiskError) -> LocalFile { try open(name(of: file), flags: O_RDWR) }

    /// Returns nil if the file does not exist.
    func openIfPresent(_ file: UUID) throws(EmulatedDiskError) -> LocalFile? {
        do { return try open(file) } catch {
            guard error.code == ENOENT else { throw error }
            return nil
        }
    }

    func create(_ file: UUID) throws(EmulatedDiskError) -> LocalFile {
        let created = try open(name(of: file), flags: O_RDWR | O_CREAT | O_EXCL)
        // Btrfs keeps the preallocation only without copy-on-write. Other file systems reject the flag.
        clocal_disable_copy_on_write(created.descriptor)
        try flush(Self.filesName)
        return created
    }

    func remove(_ file: UUID) throws(EmulatedDiskError) {
        try remove(name(of: file))
        try flush(Self.filesName)
    }

    private func name(of file: UUID) -> String { "\(Self.filesName)/\(file.uuidString.lowercased()).raw" }

    private func open(_ name: String, flags: Int32) throws(EmulatedDiskError) -> LocalFile {
        let file = openat(descriptor, name, flags | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard file >= 0 else { throw EmulatedDiskError(cannot: "open \(path)/\(name)") }
        return LocalFile(regularFile: file, path: "\(path)/\(name)")
    }

    private func remove(_ name: String, flags: Int32 = 0) throws(EmulatedDiskError) {
        guard unlinkat(descriptor, name, flags) == 0 || errno == ENOENT else { throw EmulatedDiskError(cannot: "delete \(path)/\(name)") }
    }

    private func flush(_ directory: String) throws(EmulatedDiskError) {
        do { try DurableFile.synchronize(folder: anchor + directory) } catch {
            throw EmulatedDiskError(cannot: "flush \(path)", code: error.code)
        }
    }

    // MARK: Permissions

    /// Makes a user the only one besides root who can open a file. A missing file is ignored.
    func setOwner(of file: UUID, to user: UInt32) throws(EmulatedDiskError) {
        guard let opened = try openIfPresent(file) else { return }
        var status = stat()
        if fstat(opened.descriptor, &status) == 0, status.st_uid == user, status.st_mode & 0o7777 == 0o600 { return }
        // The previous owner may have changed the mode.
        guard fchown(opened.descriptor, user, .max) == 0, fchmod(opened.descriptor, 0o600) == 0 else {
            throw EmulatedDiskError(cannot: "change the owner of \(opened.path)")
        }
    }

    /// Lets all users open a disk file by its name, but not list the names.
    func hideFileNames() throws(EmulatedDiskError) {
        guard fchmodat(descriptor, Self.filesName, 0o711, 0) == 0 else { throw EmulatedDiskError(cannot: "protect \(path)") }
    }

    /// The current path of a disk file. Fails if the users of VMs cannot enter a directory on that path.
    func reachablePath(of file: UUID) throws(EmulatedDiskError) -> String {
        guard let resolved = realpath(anchor, nil) else { throw EmulatedDiskError(cannot: "resolve \(path)") }
        defer { free(resolved) }
        let root = String(cString: resolved)
        for directory in sequence(first: root, next: { $0 == "/" ? nil : DurableFile.folder(of: $0) }) {
            var status = stat()
            guard stat(directory, &status) == 0 else { throw EmulatedDiskError(cannot: "read the mode of \(directory)") }
            guard status.st_mode & S_IXOTH != 0 else {
                throw EmulatedDiskError("QEMU cannot enter \(directory). Run `chmod o+x \(directory)`, and restart the VM.")
            }
        }
        return root + "/" + name(of: file)
    }
}
