import ClusterModel
import Foundation

/// Backs up one VM outside the schedule of its plans.
public struct BackUpNowRequest: Hashable, Described {
    /// Absent for every plan that includes the VM.
    public var plan: BackupPlanName?

    /// Creates a request.
    public init(plan: BackupPlanName? = nil) { self.plan = plan }
}

/// Replaces the disks and hardware of an existing VM with those of a backup.
public struct InPlaceRestoreRequest: Hashable, Described {
    /// A backup ID, or at least 8 characters of it.
    public var id: String
    /// Volume label. Absent for the volume of the VM's first disk.
    public var volume: String?
    /// If true, start the VM immediately with thin disks. Otherwise, the disks are copied first and the VM is left stopped.
    public var start: Bool?

    /// Creates a request.
    public init(id: String, volume: String? = nil, start: Bool? = nil) { (self.id, self.volume, self.start) = (id, volume, start) }
}

/// Selects files in a backup for a download. The fields are those of ``RestoreFilesRequest``.
public struct PrepareDownloadRequest: Hashable, Described {
    public var machine: VMName
    /// Absent for the newest backup.
    public var id: String?
    /// Paths as they appear in the guest.
    public var paths: [String]
    public var fileSystem: String?

    /// Creates a request; by default for the newest backup.
    public init(machine: VMName, id: String? = nil, paths: [String], fileSystem: String? = nil) {
        (self.machine, self.id, self.paths, self.fileSystem) = (machine, id, paths, fileSystem)
    }
}

/// Restored files that a node offers for download.
public struct PreparedDownload: Hashable, Described {
    public var id: UUID
    /// The VM that the files belong to.
    public var machine: VMName
    /// The name of a single file, or of a `.tar.gz` archive.
    public var fileName: String
    public var byteCount: UInt64
    /// When the node deletes the file.
    public var expiresAt: Date

    /// Describes a download.
    public init(id: UUID, machine: VMName, fileName: String, byteCount: UInt64, expiresAt: Date) {
        (self.id, self.machine, self.fileName, self.byteCount, self.expiresAt) = (id, machine, fileName, byteCount, expiresAt)
    }
}

/// The result of a handler whose response is the content of a local file.
public struct FileReply: Hashable, Described {
    /// The client receives only the last component.
    public var path: String

    /// Creates a reply.
    public init(path: String) { self.path = path }
}
