import ClusterModel
public import Foundation

/// Selects a directory in a backup.
public struct ListBackupFilesRequest: Hashable, Described {
    /// The maximum number of entries in a response.
    public static let pageSize = 200

    /// The current or a former name of the VM.
    public var machine: VMName
    /// A backup ID, or at least 8 characters of it. Absent for the newest backup. A complete ID is the fastest.
    public var id: String?
    /// The directory in the guest, such as /etc or C:\Users. Absent for the root directory.
    public var path: String?
    /// The file system that contains the path, such as /dev/sdb1. Absent for the file systems that the guest mounts, or for the first
    /// file system if the disks have no single operating system.
    public var fileSystem: String?
    /// Text that each name must contain. The comparison ignores the case of ASCII letters.
    public var filter: String?
    /// The number of entries to skip.
    public var offset: Int?

    /// Creates a request; by default for the root directory of the newest backup.
    public init(machine: VMName, id: String? = nil, path: String? = nil, fileSystem: String? = nil) {
        (self.machine, self.id, self.path, self.fileSystem) = (machine, id, path, fileSystem)
    }
}

/// Up to 200 entries of a directory in a backup.
public struct BackupListing: Hashable, Described {
    /// All file systems in the backup.
    public var fileSystems: [BackupFileSystem]
    /// The file system that contains the paths. Absent for the file systems that the guest mounts.
    public var fileSystem: String?
    /// The entries, sorted by name.
    public var entries: [BackupFile]
    /// The number of entries in the directory that match the filter.
    public var totalCount: Int

    /// Creates a listing.
    public init(fileSystems: [BackupFileSystem], fileSystem: String?, entries: [BackupFile], totalCount: Int) {
        (self.fileSystems, self.fileSystem, self.entries, self.totalCount) = (fileSystems, fileSystem, entries, totalCount)
    }
}

/// A file system in a backup.
public struct BackupFileSystem: Hashable, Described {
    /// The device, such as /dev/sda1. Use it as `fileSystem` in requests.
    public var device: String
    /// The type, such as ext4 or ntfs.
    public var type: String
    /// The mount point or drive in the guest, such as /var or C:. Absent if it is unknown.
    public var mountPoint: String?

    /// Describes a file system.
    public init(device: String, type: String, mountPoint: String?) {
        (self.device, self.type, self.mountPoint) = (device, type, mountPoint)
    }
}

/// A directory entry in a backup.
public struct BackupFile: Hashable, Described {
    /// The type of an entry.
    public enum Kind: String, Hashable, Described, CaseIterable {
        case file, directory, link, other
    }

    /// The name, for display. Bytes that are not UTF-8 appear as U+FFFD.
    public var name: String
    /// The path for listings and restores. It is a percent-encoded file:// URL if plain text could change it.
    public var path: String
    /// The type. Devices, sockets and unreadable entries are `other`, and cannot be restored separately.
    public var kind: Kind
    /// The size of a regular file.
    public var byteCount: UInt64?
    /// When the content was last changed.
    public var modifiedAt: Date?
    /// The target of a symbolic link, for display.
    public var target: String?

    /// Describes an entry.
    public init(name: String, path: String, kind: Kind) { (self.name, self.path, self.kind) = (name, path, kind) }
}
