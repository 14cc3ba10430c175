import ClusterModel
import Foundation

public struct SetBackupPlanRequest: Hashable, Sendable, Codable {
    /// Without a time zone it has that of the node that is asked.
    public var plan: BackupPlan
    /// The key of the repository. It is tried before it is stored.
    public var key: Secret?
    /// For a server. Without it the one stays that was given for this repository before.
    public var login: BackupLogin?
    /// The login at the proxy of an S3 repository; nil for the stored one.
    public var proxyLogin: BackupLogin?
    /// True lets the plan prune the backups that other clusters made under its name.
    public var adopts: Bool?
    /// True accepts a new or different repository at a location that the cluster knows.
    public var replacesRepository: Bool?
    public init(plan: BackupPlan, key: Secret? = nil, login: BackupLogin? = nil) {
        self.login = login
        self.plan = plan
        self.key = key
    }
}

/// What ``SetBackupPlanRequest`` would do to existing backups.
public struct BackupPlanPreview: Hashable, Sendable, Codable {
    /// The backups that the next run would delete because of the change, oldest first.
    public var deleted: [KeptBackup]
    /// The number of backups that other clusters made under the plan's name, and that the plan does not prune.
    public var foreignCount: Int

    /// Creates a preview.
    public init(deleted: [KeptBackup], foreignCount: Int) {
        self.deleted = deleted
        self.foreignCount = foreignCount
    }
}

/// Selects one backup of a VM.
public struct BackupSelection: Hashable, Sendable, Codable {
    /// The current or a former name of the VM.
    public var machine: VMName
    /// Selects the newest backup at or before this time.
    public var at: Date?
    /// Selects a backup by its ID, or by at least 8 characters of it.
    public var id: String?
    /// Selects the VM if several have had the name.
    public var machineID: UUID?
    /// Requests the ``KeptBackup/warnings`` for a restore under this name.
    public var restoreAs: VMName?

    /// Creates a selection; by default of the newest backup.
    public init(machine: VMName, at: Date? = nil, id: String? = nil, machineID: UUID? = nil) {
        self.machine = machine
        self.at = at
        self.id = id
        self.machineID = machineID
    }
}

public struct BackupKey: Hashable, Sendable, Codable {
    public var key: Secret
    /// The keys of the repositories that do not use ``key``, by location; nil for none.
    public var repositories: [String: Secret]?
    public init(key: Secret) { self.key = key }
}

/// A line of `apus backup list`, and all of `apus backup show`.
public struct BackupPlanStatus: Hashable, Sendable, Codable {
    public var plan: BackupPlan
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// When it begins the next time; nil while a run is under way.
    public var nextAt: Date?
    public var run: Run?
    /// Those that it backs up now, by name.
    public var machines: [Machine]
    /// When the cluster's configuration was backed up last, and why the last run did not do it.
    public var configurationBackedUpAt: Date?
    public var configurationProblem: String?
    /// The plan's repository, with its warnings and its last check.
    public var repository: RepositoryStatus?

    /// The last run, or the one under way.
    public struct Run: Hashable, Sendable, Codable {
        public var beganAt: Date
        public var endedAt: Date?
        /// Machines that it has made a backup of.
        public var doneCount: Int
        /// Machines whose turn comes.
        public var leftCount: Int
        /// Why old backups were not removed.
        public var problem: String?
        public init(beganAt: Date, endedAt: Date?, doneCount: Int, leftCount: Int, problem: String?) {
            self.beganAt = beganAt
            self.endedAt = endedAt
            self.doneCount = doneCount
            self.leftCount = leftCount
            self.problem = problem
        }
    }
    public struct Machine: Hashable, Sendable, Codable {
        public var name: VMName
        /// When it was as its newest backup has it.
        public var backedUpAt: Date?
        /// Why the last run made none.
        public var problem: String?
        /// The last run made none, or the newest one is overdue.
        public var isLate: Bool
        /// Why its guest's file systems were not frozen for the newest backup.
        public var unfrozen: String?
        /// When a backup of it was last started, and why its guest did not answer then.
        public var verifiedAt: Date?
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
public struct KeptBackup: Hashable, Sendable, Codable {
    /// restic's.
    public var id: String
    /// When the machine was as it has it.
    public var date: Date
    /// As it was called then.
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

public struct RestoreBackupRequest: Hashable, Sendable, Codable {
    /// As it is called, or was when the backup was made.
    public var machine: VMName
    /// The newest backup that is not younger; nil for the newest.
    public var at: Date?
    /// A backup ID; see ``BackupSelection/id``.
    public var id: String?
    /// What it is to be called; nil for the name that it had.
    public var name: VMName?
    /// A Cluster Shared Volume by its label; nil picks the one with the most room.
    public var volume: String?
    /// True starts it at once, with thin disks that fill while it runs. Else its disks are copied first, and it is left stopped.
    public var start: Bool?
    public init(machine: VMName, at: Date? = nil, name: VMName? = nil, volume: String? = nil, start: Bool? = nil) {
        self.start = start
        self.machine = machine
        self.at = at
        self.name = name
        self.volume = volume
    }
}

public struct RestoreFilesRequest: Hashable, Sendable, Codable {
    /// As of ``RestoreBackupRequest``.
    public var machine: VMName
    public var at: Date?
    /// A backup ID; see ``BackupSelection/id``.
    public var id: String?
    /// Of files and folders as the guest calls them: `/etc/nginx`, `C:\Users\anna`.
    public var paths: [String]
    /// Full path on the node that is asked; empty, or not there yet.
    public var folder: String
    /// The one that the paths are in, as libguestfs calls it: `/dev/sdb1`, `/dev/vg/data`. nil for those that the guest's system mounts.
    public var fileSystem: String?
    public init(machine: VMName, at: Date? = nil, paths: [String], folder: String, fileSystem: String? = nil) {
        self.machine = machine
        self.at = at
        self.paths = paths
        self.folder = folder
        self.fileSystem = fileSystem
    }
}

public struct RestoredFiles: Hashable, Sendable, Codable {
    public var backup: KeptBackup
    public var node: NodeName
    public var folder: String
    public init(backup: KeptBackup, node: NodeName, folder: String) {
        self.backup = backup
        self.node = node
        self.folder = folder
    }
}

public struct VerifyBackupRequest: Hashable, Sendable, Codable {
    /// SSH, HTTP, HTTPS, SMB and Remote Desktop.
    public static let usualPorts = [22, 80, 443, 445, 3_389]
    public static let usualSeconds = 300

    /// As of ``RestoreBackupRequest``.
    public var machine: VMName
    public var at: Date?
    /// A backup ID; see ``BackupSelection/id``.
    public var id: String?
    /// A TCP port that has to answer; nil when the guest's agent or one of ``usualPorts`` will do.
    public var port: Int?
    /// The IPv4 address of its first adapter; nil for the one in its definition, else it gets one by DHCP.
    public var address: IPNetwork?
    /// How long its guest is waited for; nil for ``usualSeconds``.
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
public struct BackupVerification: Hashable, Sendable, Codable {
    public var backup: KeptBackup
    public var verifiedAt: Date
    public var node: NodeName
    /// From the start of its guest to the answer, or until it was given up.
    public var seconds: Double
    /// `its agent`, `port 22`; nil when there was a problem.
    public var answeredBy: String?
    public var problem: String?
    /// What its screen showed in the end, as PNG.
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
