import ClusterModel

extension BackupPlanName: Described { public static var schema: Schema { .operatorName } }
extension BackupPlan: Described {
    public static var notes: [String: Note] {
        [
            "repository": "An absolute path that is the same on every node, or an address that starts with rest:, s3: or sftp:.",
            "intervalMinutes": "Minutes between runs: at least 15, and a divisor of a day. Absent for one run a day.",
            "isAppendOnly": "True if the server does not allow nodes to delete data. The nodes then do not prune old backups.",
            "isVerified": "If false, the backups are not verified by a weekly test boot.",
            "s3": "Settings of an S3 repository, shared by all its plans. In a request, omit it to keep them, or send {} to reset them.",
            "machines": "VMs to back up. Absent for all VMs.",
            "tag": "Back up only the VMs with this tag.",
            "minute": "Daily start time, in minutes after midnight.",
            "timeZone": "Time zone of the schedule, for example Europe/Berlin. In a request, an empty value selects the node's time zone.",
        ]
    }
}
extension BackupRetention: Described {
    public static var notes: [String: Note] {
        ["days": "Keep the newest backup of each of the last N days that have a backup. The other fields work the same way."]
    }
}
extension SetBackupPlanRequest: Described {
    public static var notes: [String: Note] {
        [
            "key": "Key of the repository, if the cluster does not have it.", "login": "Credentials for a REST or S3 server.",
            "proxyLogin": "Credentials for the proxy of an S3 repository. If absent, the stored ones are kept unless the proxy changes.",
            "adopts": "If true, the plan can prune backups that other clusters created under its name.",
            "replacesRepository": "If true, accept a new or different repository at a known location.",
        ]
    }
}
extension BackupLogin: Described {}
extension S3Settings: Described {
    public static var notes: [String: Note] {
        [
            "region": "Region of the bucket. Absent to query the server.",
            "bucketLookup": "dns for virtual-hosted-style requests, or path for path-style requests. Absent for auto.",
            "proxy": "URL of an HTTP proxy, without credentials. Absent for a direct connection.",
        ]
    }
}
extension S3Settings.BucketLookup: Described {}
extension BackupOrigin: Described {
    public static var notes: [String: Note] { ["id": "ID of the restic snapshot."] }
}
extension BackupKey: Described {
    public static var notes: [String: Note] { ["repositories": "Keys of the repositories that use a different key, by location."] }
}
extension BackupPlanStatus: Described {
    public static var notes: [String: Note] {
        [
            "nextAt": "Start time of the next run.", "run": "The run in progress, or the last run.",
            "machines": "VMs that the plan currently includes.",
            "configurationProblem": "Why the last run did not back up the cluster configuration.",
        ]
    }
}
extension BackupPlanStatus.Run: Described {
    public static var notes: [String: Note] {
        [
            "doneCount": "Number of VMs that were backed up.", "leftCount": "Number of VMs that remain to be backed up.",
            "problem": "Why old backups were not pruned.",
        ]
    }
}
extension BackupPlanStatus.Machine: Described {
    public static var notes: [String: Note] {
        [
            "backedUpAt": "Point in time of the newest backup.", "problem": "Why the last run did not back up the VM.",
            "isLate": "True if the last run did not back up the VM, or if the newest backup is overdue.",
            "unfrozen": "Why the guest file systems were not frozen for the newest backup.",
            "verifiedAt": "Time of the last backup verification.",
            "verificationProblem": "Why the guest did not respond during the last verification.",
        ]
    }
}
extension KeptBackup: Described {
    public static var notes: [String: Note] {
        [
            "id": "ID of the restic snapshot.", "date": "Point in time of the backup.",
            "machine": "Name of the VM at the time of the backup.",
        ]
    }
}
extension RestoreBackupRequest: Described {
    public static var notes: [String: Note] {
        [
            "machine": "Current name of the VM, or its name at the time of the backup.",
            "at": "Selects the newest backup at or before this time. Absent for the newest backup.",
            "name": "Name for the restored VM. Absent for its original name.",
            "volume": "Volume label. Absent for the volume with the most free space.",
            "start": """
            If true, start the VM immediately, with thin disks that are filled while it runs. Otherwise, the disks are copied \
            first and the VM stays stopped.
            """,
        ]
    }
}
extension RestoreFilesRequest: Described {
    public static var notes: [String: Note] {
        [
            "at": "Selects the newest backup at or before this time. Absent for the newest backup.",
            "paths": "Paths as they appear in the guest.",
            "folder": "Absolute path of a directory on the node that handles the request. It must be empty or not exist yet.",
            "fileSystem": "File system to read, for example /dev/sdb1. Absent for the file systems that the guest mounts.",
        ]
    }
}
extension RestoredFiles: Described {}
extension VerifyBackupRequest: Described {
    public static var notes: [String: Note] {
        [
            "at": "Selects the newest backup at or before this time. Absent for the newest backup.",
            "port": "TCP port that must respond. If absent, a response from the guest agent or a common port is sufficient.",
            "address": "IPv4 address of the guest. Absent for the address in the VM definition, or DHCP.",
            "seconds": "How long to wait for the guest to respond.",
        ]
    }
}
extension BackupVerification: Described {
    public static var notes: [String: Note] {
        [
            "seconds": "Time until the guest responded or the verification timed out.",
            "answeredBy": "Source of the response: the guest agent or a port. Absent if the verification failed.",
            "screen": "Screenshot at the end of the verification, in PNG format.",
        ]
    }
}
extension BackupPlanPreview: Described {
    public static var notes: [String: Note] {
        [
            "deleted": "The backups that the next run would delete because of the change.",
            "foreignCount": "Number of backups that other clusters created under the plan's name. They are not pruned.",
        ]
    }
}
extension ProtectionImpactRequest: Described {
    public static var notes: [String: Note] { ["tags": "The new tags, by VM name.", "plans": "New or changed backup plans."] }
}
extension ProtectionImpact: Described {
    public static var notes: [String: Note] { ["warnings": "Empty if every VM keeps its protection."] }
}
extension BackupSelection: Described {
    public static var notes: [String: Note] {
        [
            "at": "Selects the newest backup at or before this time.", "id": "A backup ID, or at least 8 characters of it.",
            "machineID": "Selects the VM if several have had the name.",
        ]
    }
}
extension RepositoryStatus: Described {
    public static var notes: [String: Note] {
        [
            "checkedPart": "The part of the data, out of 28, that the last check read. Absent if it read all data.",
            "findings": "Problems that the last check found. Absent if it passed.",
        ]
    }
}
extension RepositoryStatus.Damaged: Described {
    public static var notes: [String: Note] { ["machine": "Absent for a backup of the configuration."] }
}
extension RepositoryAccess: Described {
    public static var notes: [String: Note] {
        [
            "s3": "Settings of an S3 repository. Omit it to keep them, or send {} to reset them.",
            "proxyLogin": "Credentials for the proxy of an S3 repository. If absent, the stored ones are kept unless the proxy changes.",
        ]
    }
}
extension RepositoryProbe: Described {}
extension RemoveRepositoryRequest: Described {}
extension CheckRepositoryRequest: Described {
    public static var notes: [String: Note] {
        [
            "readsAllData": "If true, read all data instead of the next part.",
            "forget": "IDs of damaged backups to delete before the check.",
        ]
    }
}
extension RecoverClusterRequest: Described {
    public static var notes: [String: Note] {
        [
            "cluster": "The name or ID of the lost cluster, if the repository has several.",
            "start": "If true, start the VMs that were running.",
        ]
    }
}
