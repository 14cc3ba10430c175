import ClusterModel

extension BackupPlanName: Described { public static var schema: Schema { .operatorName } }
extension BackupPlan: Described {
    public static var notes: [String: Note] {
        [
            "repository": "an absolute path that is the same on every node, or an address that starts with rest:, s3: or sftp:",
            "intervalMinutes": "the time between runs, at least 15 and a divisor of a day; absent for one run a day",
            "isAppendOnly": "true where the server lets nodes delete nothing, so that they remove no old backups",
            "isVerified": "false when its backups are not started every week",
            "machines": "absent for all",
            "tag": "only machines that have it",
            "minute": "when it begins every day, in minutes after midnight",
            "timeZone": "whose clocks count, for instance Europe/Berlin; in requests also empty: the node's",
        ]
    }
}
extension BackupRetention: Described {
    public static var notes: [String: Note] { ["days": "the newest backup of each of so many days that have one; so the others"] }
}
extension SetBackupPlanRequest: Described {
    public static var notes: [String: Note] {
        [
            "key": "the key of the repository, if the cluster does not have it", "login": "for a REST or S3 server",
            "adopts": "true lets the plan prune backups that other clusters made under its name",
            "replacesRepository": "true accepts a new or different repository at a known location",
        ]
    }
}
extension BackupLogin: Described {}
extension BackupOrigin: Described {
    public static var notes: [String: Note] { ["id": "restic's"] }
}
extension BackupKey: Described {
    public static var notes: [String: Note] { ["repositories": "the keys of the repositories that use another key, by location"] }
}
extension BackupPlanStatus: Described {
    public static var notes: [String: Note] {
        [
            "nextAt": "when it begins the next time", "run": "the last one, or the one under way", "machines": "those that it backs up now",
            "configurationProblem": "why the last run made no backup of the cluster's configuration",
        ]
    }
}
extension BackupPlanStatus.Run: Described {
    public static var notes: [String: Note] {
        [
            "doneCount": "machines that it has made a backup of", "leftCount": "machines whose turn comes",
            "problem": "why old backups were not removed",
        ]
    }
}
extension BackupPlanStatus.Machine: Described {
    public static var notes: [String: Note] {
        [
            "backedUpAt": "when it was as its newest backup has it", "problem": "why the last run made none",
            "isLate": "the last run made none, or the newest one is overdue",
            "unfrozen": "why its guest's file systems were not frozen for the newest backup",
            "verifiedAt": "when a backup of it was last started", "verificationProblem": "why its guest did not answer then",
        ]
    }
}
extension KeptBackup: Described {
    public static var notes: [String: Note] {
        ["id": "restic's", "date": "when the machine was as it has it", "machine": "as it was called then"]
    }
}
extension RestoreBackupRequest: Described {
    public static var notes: [String: Note] {
        [
            "machine": "as it is called, or was then", "at": "the newest backup that is not younger; absent for the newest",
            "name": "what it is to be called; absent for the name that it had",
            "volume": "label of a Cluster Shared Volume; without it the one with the most room",
            "start": "true starts it at once, with thin disks that fill while it runs; else they are copied first, and it is left stopped",
        ]
    }
}
extension RestoreFilesRequest: Described {
    public static var notes: [String: Note] {
        [
            "at": "the newest backup that is not younger; absent for the newest", "paths": "as the guest calls them",
            "folder": "full path on the node that is asked; empty, or not there yet",
            "fileSystem": "for instance /dev/sdb1; absent for those that the guest's system mounts",
        ]
    }
}
extension RestoredFiles: Described {}
extension VerifyBackupRequest: Described {
    public static var notes: [String: Note] {
        [
            "at": "the newest backup that is not younger; absent for the newest",
            "port": "of TCP, which has to answer; absent when the guest's agent or a usual port will do",
            "address": "of the guest, IPv4; absent for the one in its definition, or DHCP", "seconds": "how long its guest is waited for",
        ]
    }
}
extension BackupVerification: Described {
    public static var notes: [String: Note] {
        [
            "seconds": "until its guest answered, or was given up", "answeredBy": "its agent, or a port; absent when there was a problem",
            "screen": "what its screen showed in the end, as PNG",
        ]
    }
}
extension BackupPlanPreview: Described {
    public static var notes: [String: Note] {
        [
            "deleted": "the backups that the next run would delete because of the change",
            "foreignCount": "backups that other clusters made under the plan's name; they are not pruned",
        ]
    }
}
extension BackupSelection: Described {
    public static var notes: [String: Note] {
        [
            "at": "selects the newest backup at or before this time", "id": "a backup ID, or at least 8 characters of it",
            "machineID": "selects the VM if several have had the name",
        ]
    }
}
extension RepositoryStatus: Described {
    public static var notes: [String: Note] {
        [
            "checkedPart": "the part of the data that the last check read, of 28; absent if it read all data",
            "findings": "what the last check found; absent if it passed",
        ]
    }
}
extension RepositoryStatus.Damaged: Described {
    public static var notes: [String: Note] { ["machine": "absent for a backup of the configuration"] }
}
extension RepositoryAccess: Described {}
extension RepositoryProbe: Described {}
extension RemoveRepositoryRequest: Described {}
extension CheckRepositoryRequest: Described {
    public static var notes: [String: Note] {
        ["readsAllData": "true reads all data instead of the next part", "forget": "IDs of damaged backups to delete before the check"]
    }
}
extension RecoverClusterRequest: Described {
    public static var notes: [String: Note] {
        ["cluster": "the name or ID of the lost cluster, if the repository has several", "start": "true starts the VMs that were running"]
    }
}
