import Foundation

/// Lists and copies files in a running helper VM. Calls must not overlap, because each one changes the mounted file systems.
public actor GuestFileReader {
    /// A file system that the helper VM has found.
    public struct FileSystem: Hashable, Sendable {
        /// For example `/dev/sda1`.
        public let device: String
        /// For example `ext4`.
        public let type: String
        /// Where the guest mounts it, for example `/var` or `C:`.
        public let mountPoint: String?
    }

    /// A directory entry.
    public struct Entry: Hashable, Sendable {
        /// The absolute path.
        public let path: GuestPath
        /// `st_mode` of the entry itself, not of a link's target; 0 if the entry cannot be read.
        public var mode: UInt32 = 0
        /// `st_size`.
        public var byteCount: UInt64 = 0
        /// `st_mtime`.
        public var modifiedAt: Date?
        /// The target of a symbolic link.
        public var target: [UInt8]?
    }

    /// A part of a directory.
    public struct Page: Sendable {
        /// Sorted by name.
        public let entries: [Entry]
        /// The number of matching entries in the directory.
        public let totalCount: Int
    }

    private struct Mount: Hashable {
        let point: String
        let device: String
    }

    /// The names of a directory are sorted in memory. This is enough for about a million files.
    private static let maxNameBytes = 32 << 20

    private let shell: GuestShell
    private let directory: String
    private var mounted: [Mount] = []
    private var inspection: (fileSystems: [FileSystem], system: [Mount])?

    init(shell: GuestShell, directory: String) { (self.shell, self.directory) = (shell, directory) }

    /// Returns the file systems on the disks, without swap space and unformatted partitions.
    public func fileSystems() async throws -> [FileSystem] { try await inspect().fileSystems }

    /// Lists a directory. It follows symbolic links in the path, within the guest's file systems.
    ///
    /// - Parameters:
    ///   - fileSystem: The device that contains the path; nil for the file systems that the guest mounts.
    ///   - filter: Text that each name must contain, ignoring the case of ASCII letters.
    public func list(_ path: GuestPath, in fileSystem: String?, matching filter: String, offset: Int, limit: Int) async throws -> Page {
        let parent = try await mount(for: path, in: fileSystem)
        try await shell.run("ls0", parent, Array("names".utf8), within: .seconds(600))
        // The helper's user owns the directory, so the file could be a link or a FIFO.
        let descriptor = open(directory + "/names", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        let data = try FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).read(upToCount: Self.maxNameBytes) ?? Data()
        guard data.count < Self.maxNameBytes else {
            throw GuestFiles.Failure("\(path) has too many entries to list. Restore the directory, or a path in it.", isRejection: true)
        }
        let wanted = Self.lowercased(Array(filter.utf8))
        let names = [UInt8](data).split(separator: 0).map { (name: Array($0), key: Self.lowercased(Array($0))) }
            .filter { wanted.isEmpty || $0.key.firstRange(of: wanted) != nil }
            .sorted { $0.key == $1.key ? $0.name.lexicographicallyPrecedes($1.name) : $0.key.lexicographicallyPrecedes($1.key) }
        var entries: [Entry] = []
        for (name, _) in names.dropFirst(offset).prefix(limit) {
            let child = path.appending(name)
            // A damaged entry must not hide the others.
            entries.append(
                try await unlessRejected { try await entry(child, at: parent + [UInt8(ascii: "/")] + name) } ?? Entry(path: child))
        }
        return Page(entries: entries, totalCount: names.count)
    }

    /// Copies files, directories and symbolic links, each under its last name. The names must differ.
    ///
    /// - Throws: ``GuestFiles/Failure``, which lists the file systems if a path is not found.
    public func copy(_ paths: [GuestPath], in fileSystem: String?) async throws {
        var links: [(name: [UInt8], target: [UInt8])] = []
        for path in paths {
            let source = try await mount(for: path, in: fileSystem)
            let found: Entry
            do { found = try await entry(path, at: source) } catch let failure as GuestFiles.Failure where failure.isRejection {
                throw try await listingFileSystems(after: failure.description)
            }
            if let target = found.target, let name = path.names.last {
                links.append((name, target))
            } else {
                try await shell.run("copy-out", source, Array(".".utf8), within: nil)
            }
        }
        // guestfish cannot copy a single link. Links are created last, so that no copy writes through one.
        for (name, target) in links {
            let terminated = [target, Array(directory.utf8) + [UInt8(ascii: "/")] + name].map {
                $0.map(CChar.init(truncatingIfNeeded:)) + [0]
            }
            guard symlink(terminated[0], terminated[1]) == 0 else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        }
    }

    private func entry(_ path: GuestPath, at source: [UInt8]) async throws -> Entry {
        let status = String(decoding: try await shell.run("lstatns", source), as: UTF8.self)
        let numbers = Dictionary(status.matches(of: /st_(\w+): (-?\d+)/).map { (String($0.1), Int64($0.2) ?? 0) }) { first, _ in first }
        var entry = Entry(path: path)
        (entry.mode, entry.byteCount) = (UInt32(clamping: numbers["mode"] ?? 0), UInt64(clamping: numbers["size"] ?? 0))
        // The API writes years with four digits.
        entry.modifiedAt = numbers["mtime_sec"].flatMap {
            (0..<253_402_300_800).contains($0) ? Date(timeIntervalSince1970: Double($0)) : nil
        }
        if entry.mode & S_IFMT == S_IFLNK { entry.target = try await shell.run("readlink", source) }
        return entry
    }

    /// Mounts the file systems that a path needs, and returns the path in the helper VM.
    private func mount(for path: GuestPath, in fileSystem: String?) async throws -> [UInt8] {
        var mounts = fileSystem.map { [Mount(point: "/", device: $0)] } ?? []
        if fileSystem == nil {
            let (fileSystems, system) = try await inspect()
            let drive = fileSystems.filter { $0.mountPoint == path.drive }.map { Mount(point: "/", device: $0.device) }
            mounts = path.drive == nil ? system : drive
        }
        guard let root = mounts.first else {
            throw try await listingFileSystems(
                after: path.drive.map { "The guest has no drive \($0)." } ?? "The disks have no operating system, or more than one.")
        }
        if mounts != mounted {
            mounted = []
            try await shell.run("umount-all")
            for mount in mounts {
                do {
                    try await shell.run("mount-ro", Array(mount.device.utf8), Array(mount.point.utf8), within: .seconds(600))
                } catch let failure as GuestFiles.Failure where failure.isRejection {
                    // The guest's fstab can name disks that are not in the backup.
                    if mount == root { throw try await listingFileSystems(after: failure.description) }
                }
            }
            mounted = mounts
        }
        // Windows ignores the case of names.
        return path.drive == nil ? path.bytes : try await shell.run("case-sensitive-path", path.bytes)
    }

    private func inspect() async throws -> (fileSystems: [FileSystem], system: [Mount]) {
        if let inspection { return inspection }
        mounted = []
        try await shell.run("umount-all")
        var (system, drives) = ([Mount](), [Mount]())
        // Single file systems remain readable if the inspection fails.
        let roots = try await unlessRejected { try await shell.lines("inspect-os", within: .seconds(900)) }
        if let root = roots?.first, roots?.count == 1 {
            system = try await shell.pairs("inspect-get-mountpoints", root).map { Mount(point: $0.key, device: $0.value) }
                .sorted { $0.point.count < $1.point.count }
            if try await shell.lines("inspect-get-type", root) == ["windows"] {
                drives = try await shell.pairs("inspect-get-drive-mappings", root).map { Mount(point: $0.key + ":", device: $0.value) }
                if drives.isEmpty { drives = [Mount(point: "C:", device: root)] }
            }
        }
        let fileSystems = try await shell.pairs("list-filesystems").filter { !["swap", "unknown"].contains($0.value) }.map { device, type in
            FileSystem(device: device, type: type, mountPoint: (drives + system).first { $0.device == device }?.point)
        }
        inspection = (fileSystems, system)
        return (fileSystems, system)
    }

    private func listingFileSystems(after problem: String) async throws -> GuestFiles.Failure {
        let known = try await shell.lines("list-filesystems", within: .seconds(600)).joined(separator: ", ")
        mounted = []
        return GuestFiles.Failure("\(problem) Select one of these file systems with --file-system: \(known)", isRejection: true)
    }

    private func unlessRejected<Value>(_ request: () async throws -> Value) async throws -> Value? {
        do { return try await request() } catch let failure as GuestFiles.Failure where failure.isRejection { return nil }
    }

    private static func lowercased(_ bytes: [UInt8]) -> [UInt8] { bytes.map { (0x41...0x5a).contains($0) ? $0 + 0x20 : $0 } }
}
