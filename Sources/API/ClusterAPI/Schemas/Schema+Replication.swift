import ClusterModel

extension SiteName: Described { public static var schema: Schema { .operatorName } }
extension ReplicationRole: Described {}
extension ReplicationHealth: Described {}
extension ReplicationRuleStatus: Described {}

extension VMSelection: Described {
    public static var notes: [String: Note] { ["all": "Selects all eligible VMs. Specify exactly one of names, tag and all."] }
}
extension ReplicationSettings: Described {
    public static var notes: [String: Note] {
        [
            "intervalSeconds": "Time between the starts of two cycles.", "keepHours": "How long hourly recovery points are kept.",
            "bytesPerSecond": "Bandwidth limit of the VM. Absent for no limit.",
            "isTemporary": "True if the replica exists only for one migration.",
            "isApplicationConsistent": "True if the guest is frozen for one recovery point per hour.",
        ]
    }
}
extension ReplicationOptions: Described {
    public static var notes: [String: Note] {
        [
            "intervalSeconds": "From 1 to 86400. The default is 30.", "keepHours": "From 0 to 168. The default is 24.",
            "bytesPerSecond": "At least 100000, or 0 for no limit.",
            "isApplicationConsistent": "Whether to freeze the guest for one recovery point per hour. The default is false.",
        ]
    }
}
extension ReplicationProgress: Described {
    public static var notes: [String: Note] {
        [
            "cycles": "Completed cycles. The counters restart with the node service and on a new owner.",
            "sentBytes": "Bytes sent after compression.", "activity": "Current step. Absent between cycles.",
            "fraction": "Progress of the current step, from 0 to 1.", "problem": "Why the last cycle failed.",
            "freezeProblem": "Why the last point that was to be application-consistent is only crash-consistent.",
        ]
    }
}
extension RecoveryPoint: Described {
    public static var notes: [String: Note] {
        [
            "capturedAt": "Instant that the point contains.", "receivedAt": "When the point was complete at the site that stores it.",
            "isApplicationConsistent": "True if the guest file systems were frozen at the instant.",
            "isPinned": "Whether the point is kept until an administrator deletes it.",
        ]
    }
}
extension UncommittedFailover: Described {
    public static var notes: [String: Note] {
        [
            "point": "ID of the recovery point that the VM started from. The other points are kept until the failover is committed.",
            "isRestoring": "Whether the point is not completely restored yet. If the failover was interrupted, repeat it.",
        ]
    }
}
extension RelocatedVM: Described {
    public static var notes: [String: Note] {
        [
            "site": "Name of the other site.", "hasRemoteOrigin": "Whether the VM was created at another site.",
            "hasLeft": "Whether the other site owned the VM when this site deleted its copy.",
        ]
    }
}
extension ReplicationSummary: Described {
    public static var notes: [String: Note] {
        [
            "site": "Name of the other site.", "isLate": "Whether the cluster warns about the lag.",
            "isStale": "True for a replica that the other site no longer updates.",
        ]
    }
}
extension ReplicaStatus: Described {
    public static var notes: [String: Note] {
        [
            "site": "Name of the other site, or its ID if the pairing was revoked.",
            "generation": "Counter of ownership changes between the sites.",
            "isStale": "True for a replica that the other site no longer updates.",
            "lagSeconds": "Age of the newest recovery point. Absent if none is known.",
            "siteFailover": "Whether the site of the replica could start it together with the other replicas.",
            "pointCount": "Number of recovery points. Only for a replica.", "progress": "Only for a primary.",
        ]
    }
}
extension AddReplicasRequest: Described {
    public static var notes: [String: Note] {
        [
            "selection": "A tag also creates a rule for VMs that get the tag later.", "site": "Omit it to keep the current site.",
            "options": "Omitted settings keep their values.",
        ]
    }
}
extension RemoveReplicasRequest: Described {
    public static var notes: [String: Note] {
        [
            "selection": "A tag also removes its rule.", "deletesReplicas": "Must be true if the selection contains a replica.",
            "purgesReplicas": "Deletes the replicas permanently. Otherwise, they can be undeleted until their space is needed.",
            "force": "Allows the VMs to run at both sites. Must be true if the selection contains a superseded VM.",
        ]
    }
}
extension ReplicaSyncResult: Described {
    public static var notes: [String: Note] { ["point": "ID of the new recovery point.", "sentBytes": "Bytes sent after compression."] }
}
