import ClusterModel
import Foundation

public struct SetBackupPlanRequest: Hashable, Described {
    /// The plan. Without a time zone, it gets the time zone of the node that handles the request.
    public var plan: BackupPlan
    /// Key of the repository, if the cluster does not have it. It is tested before it is stored.
    public var key: Secret?
    /// Credentials for a REST or S3 server. If absent, the stored ones are kept.
    public var login: BackupLogin?
    /// Credentials for the proxy of an S3 repository. If absent, the stored ones are kept unless the proxy changes.
    public var proxyLogin: BackupLogin?
    /// If true, the plan can prune backups that other clusters created under its name.
    public var adopts: Bool?
    /// If true, accept a new or different repository at a known location.
    public var replacesRepository: Bool?
    public init(plan: BackupPlan, key: Secret? = nil, login: BackupLogin? = nil) {
        self.login = login
        self.plan = plan
        self.key = key
    }
}

/// What ``SetBackupPlanRequest`` would do to existing backups.
public struct BackupPlanPreview: Hashable, Described {
    /// The backups that the next run would delete because of the change, oldest first.
    public var deleted: [KeptBackup]
    /// Number of backups that other clusters created under the plan's name. They are not pruned.
    public var foreignCount: Int

    /// Creates a preview.
    public init(deleted: [KeptBackup], foreignCount: Int) {
        self.deleted = deleted
        self.foreignCount = foreignCount
    }
}

/// Selects one backup of a VM.
public struct BackupSelection: Hashable, Described {
    /// The current or a former name of the VM.
    public var machine: VMName
    /// Selects the newest backup at or before this time.
    public var at: Date?
    /// A backup ID, or at least 8 characters of it.
    public var id: String?
    /// Selects the VM if several have had the name.
    public var machineID: UUID?
    /// Requests the warnings for a restore under this name.
    public var restoreAs: VMName?

    /// Creates a selection; by default of the newest backup.
    public init(machine: VMName, at: Date? = nil, id: String? = nil, machineID: UUID? = nil) {
        self.machine = machine
        self.at = at
        self.id = id
        self.machineID = machineID
    }
}

public struct BackupKey: Hashable, Described {
    public var key: Secret
    /// Keys of the repositories that use a different key, by location.
    public var repositories: [String: Secret]?
    public init(key: Secret) { self.key = key }
}

/// The body of ``Endpoints/confirmBackupKey``.
public struct ConfirmBackupKeyRequest: Hashable, Described {
    /// Backup key of the cluster, as you have saved it outside the cluster.
    public var key: Secret
    /// Creates a request that confirms a copy of `key`.
    public init(key: Secret) { self.key = key }
}

/// A line of `apus backup list`, and all of `apus backup show`.
public struct BackupPlanStatus: Hashable, Described {
    public var plan: BackupPlan
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// Start time of the next run. Absent while a run is in progress.
    public var nextAt: Date?
    /// The run in progress, or the last run.
    public var run: Run?
    /// VMs that the plan currently includes.
    public var machines: [Machine]
    /// Time of the last backup of the cluster configuration.
    public var configurationBackedUpAt: Date?
    /// Why the last run did not back up the cluster configuration.
    public var configurationProblem: String?
    /// The plan's repository, with its warnings and its last check.
    public var repository: RepositoryStatus?

    /// The last run, or the one under way.
    public struct Run: Hashable, Described {
        public var beganAt: Date
        public var endedAt: Date?
        /// Number of VMs that were backed up.
        public var doneCount: Int
        /// Number of VMs that remain to be backed up.
        public var leftCount: Int
        /// Why old backups were not pruned.
        public var problem: String?
        public init(beganAt: Date, endedAt: Date?, doneCount: Int, leftCount: Int, problem: String?) {
            self.beganAt = beganAt
            self.endedAt = endedAt
            self.doneCount = doneCount
            self.leftCount = leftCount
            self.problem = problem
        }
    }
    public struct Machine: Hashable, Described {
        public var name: VMName
        /// Point in time of the newest backup.
        public var backedUpAt: Date?
        /// Why the last run did not back up the VM.
        public var problem: String?
        /// True if the last run did not back up the VM, or if the newest backup is overdue.
        public var isLate: Bool
        /// Why the guest file systems were not frozen for the newest backup.
        public var unfrozen: String?
        /// Time of the last backup verification.
        public var verifiedAt: Date?
        /// Why the guest did not respond in the last backup verification.
        public var verificationProblem: String?
        public init(name: VMName, backedUpAt: Date?, problem: String?, isLate: Bool) {
            self.name = name
            self.backedUpAt = backedUpAt
            self.problem = problem
            self.isLate = isLate
        }
    }
    public init(plan: BackupPlan, nextAt: Date?, run: Run?, machines: [Machine]) {
        revision = Revision(of: plan.withoutS3Settings)
        self.plan = plan
        self.nextAt = nextAt
        self.run = run
        self.machines = machines
    }
}

/// A backup in a repository.
public struct KeptBackup: Hashable, Described {
    /// ID of the restic snapshot.
    public var id: String
    /// Point in time of the backup.
    public var date: Date
    /// Name of the VM at the time of the backup.
    public var machine: VMName
    public var plan: BackupPlanName
    /// The UUID of the VM.
    public var machineID: UUID?
    /// The location of the repository.
    public var repository: String?
    /// True if the last check found the backup damaged.
    public var isDamaged: Bool?
    /// The protection that a restore would not bring back; nil without ``BackupSelection/restoreAs``.
    public var warnings: [String]?
    /// `17bd3c92 (web1, 2026-12-24T01:30:02Z)`
    public var summary: String { "\(id.prefix(8)) (\(machine), \(date.formatted(.iso8601)))" }
    public init(id: String, date: Date, machine: VMName, plan: BackupPlanName) {
        self.id = id
        self.date = date
        self.machine = machine
        self.plan = plan
    }
}

public struct RestoreBackupRequest: Hashable, Described {
    /// Current name of the VM, or its name at the time of the backup.
    public var machine: VMName
    /// Selects the newest backup at or before this time. Absent for the newest backup.
    public var at: Date?
    /// A backup ID, or at least 8 characters of it.
    public var id: String?
    /// Name for the restored VM. Absent for its original name.
    public var name: VMName?
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    /// Volume label. Absent for the volume with the most free space.
    public var volume: String?
    /// If true, start the VM immediately, with thin disks that are filled while it runs. Otherwise, the disks are copied first and the VM
    /// stays stopped.
    public var start: Bool?
    /// If true, encrypt the restored VM. A VM that is or was encrypted is always restored encrypted.
    public var isEncrypted: Bool?
    public init(machine: VMName, at: Date? = nil, name: VMName? = nil, volume: String? = nil, start: Bool? = nil) {
        self.start = start
        self.machine = machine
        self.at = at
        self.name = name
        self.volume = volume
    }
}

public struct RestoreFilesRequest: Hashable, Described {
    /// Current name of the VM, or its name at the time of the backup.
    public var machine: VMName
    /// Selects the newest backup at or before this time. Absent for the newest backup.
    public var at: Date?
    /// A backup ID, or at least 8 characters of it.
    public var id: String?
    /// Paths of files and directories as they appear in the guest, for example /etc/nginx or C:\Users\anna.
    public var paths: [String]
    /// Absolute path of a directory on the node that handles the request. It must be empty or not exist yet.
    public var folder: String
    /// File system to read, for example /dev/sdb1. Absent for the file systems that the guest mounts.
    public var fileSystem: String?
    public init(machine: VMName, at: Date? = nil, paths: [String], folder: String, fileSystem: String? = nil) {
        self.machine = machine
        self.at = at
        self.paths = paths
        self.folder = folder
        self.fileSystem = fileSystem
    }
}

public struct RestoredFiles: Hashable, Described {
    public var backup: KeptBackup
    public var node: NodeName
    public var folder: String
    public init(backup: KeptBackup, node: NodeName, folder: String) {
        self.backup = backup
        self.node = node
        self.folder = folder
    }
}

public struct VerifyBackupRequest: Hashable, Described {
    /// SSH, HTTP, HTTPS, SMB and Remote Desktop.
    public static let usualPorts = [22, 80, 443, 445, 3_389]
    public static let usualSeconds = 300

    /// Current name of the VM, or its name at the time of the backup.
    public var machine: VMName
    /// Selects the newest backup at or before this time. Absent for the newest backup.
    public var at: Date?
    /// A backup ID, or at least 8 characters of it.
    public var id: String?
    /// TCP port that must respond. If absent, a response from the guest agent or a common port is sufficient.
    ///
    /// The common ports are ``usualPorts``.
    public var port: Int?
    /// IPv4 address of the guest. Absent for the address in the VM definition, or DHCP.
    public var address: IPNetwork?
    /// How long to wait for the guest to respond.
    ///
    /// The default is ``usualSeconds``.
    public var seconds: Int?
    public init(machine: VMName, at: Date? = nil, port: Int? = nil, address: IPNetwork? = nil, seconds: Int? = nil) {
        self.machine = machine
        self.at = at
        self.port = port
        self.address = address
        self.seconds = seconds
    }

    /// What cannot be meant; nil when all is well.
    public var mistake: String? {
        if let port, !(1...65_535).contains(port) { return "The port must be between 1 and 65535." }
        if address?.isSix == true { return "Specify an IPv4 address for the guest." }
        if let seconds, !(1...3_600).contains(seconds) { return "The timeout for the guest must be between 1 second and 1 hour." }
        return nil
    }
}

/// What came of starting a backup. It lies in the repository, too.
public struct BackupVerification: Hashable, Described {
    public var backup: KeptBackup
    public var verifiedAt: Date
    public var node: NodeName
    /// Time until the guest responded or the verification timed out.
    public var seconds: Double
    /// Source of the response: the guest agent or a port. Absent if the verification failed.
    public var answeredBy: String?
    public var problem: String?
    /// Screenshot at the end of the verification, in PNG format.
    public var screen: Data?
    public init(backup: KeptBackup, verifiedAt: Date, node: NodeName, seconds: Double, answeredBy: String?, problem: String?, screen: Data?)
    {
        self.backup = backup
        self.verifiedAt = verifiedAt
        self.node = node
        self.seconds = seconds
        self.answeredBy = answeredBy
        self.problem = problem
        self.screen = screen
    }
}
