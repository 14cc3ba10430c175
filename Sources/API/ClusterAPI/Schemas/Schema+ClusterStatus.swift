import ClusterModel

extension QuorumModel: Described {}
extension NodeState: Described {}
extension WitnessStatus.Condition: Described { public static var schemaName: String? { "WitnessCondition" } }

extension ClusterStatusReport.MemberLine: Described {
    public static var notes: [String: Note] { ["isPresent": "Whether the responding node sees this node."] }
    public static var schemaName: String? { "ClusterMemberLine" }
}
extension ClusterStatusReport.WitnessLine: Described {
    public static var notes: [String: Note] { ["holder": "Node that holds the witness, as last read by the responding node."] }
    public static var schemaName: String? { "ClusterWitnessLine" }
}
extension FailoverObstacle: Described {}
extension FailoverObstacle.Cause: Described {}
extension NodeShortage: Described {
    public static var notes: [String: Note] {
        [
            "machines": "Names of the VMs, at most \(longestList).",
            "count": .init(.integer(minimum: 1), "Total number of VMs."),
            "reason": "Why no other node can run the first of these VMs. Absent if the only cause is insufficient memory.",
        ]
    }
}
extension ClusterStatusReport: Described {
    public static var notes: [String: Note] {
        [
            "node": "The responding node.",
            "isOpen": "Whether the node's partition has quorum, and so can run VMs and change the configuration.",
            "leader": "Node that determines the order of configuration changes.",
            "secondsUntilStop": "How long VMs stay paused without quorum before they are stopped, unless stopsPausedVMs is false.",
            "isIsolated": "Whether the responding node has no quorum and keeps its VMs running.",
            "isolationLimitSeconds": "How long a node can stay isolated before it is fenced. Absent for no limit.",
            "tokenMilliseconds": "Corosync's token timeout for two nodes.",
            "usesMigrationNetwork": "Whether the cluster can fall back to the migration network.",
            "tolerance": "Further failures that the cluster can tolerate.",
            "shortages": "VMs that could not restart if a node failed.",
            "memoryPercent": "Memory overcommit limit: the percentage of its memory that each host can commit to VMs.",
            "index": "Index of the last configuration log entry that this node knows.",
        ]
    }
}
extension SetQuorumRequest: Described {
    public static var notes: [String: Note] {
        [
            "secondsUntilStop": "At most 86400.",
            "stopsPausedVMs": "If false, remove the limit set by secondsUntilStop.",
            "isolationLimitSeconds": "0 to 604800. With 0, a node without quorum pauses its VMs immediately.",
            "hasIsolationLimit": "If false, remove the isolation limit.",
            "tokenMilliseconds": "1000 to 5000.",
            "heartbeatTimeoutMilliseconds": "2200 to 60000. Failover after a power cut waits this long.",
            "isWitnessInMaintenance": "Exclude the witness vote, for maintenance of the storage array.",
        ]
    }
}
extension SetMemoryRequest: Described {
    public static var notes: [String: Note] {
        ["percent": "Percentage of each host's memory, \(MemoryPromise.allowed.lowerBound) to \(MemoryPromise.allowed.upperBound)."]
    }
}
extension SetWitnessRequest: Described {
    public static var notes: [String: Note] { ["force": "Destroy existing data on the disk or in the directory."] }
}
extension NoteEventRequest: Described {
    public static var notes: [String: Note] {
        [
            "sentence": "One line of text, at most \(maximumByteCount) bytes.",
            "severity": "The default is information.",
        ]
    }
}
extension ForceQuorumRequest: Described {}

extension ClusterEvent.Kind: Described {}
extension ClusterEvent.Severity: Described {}
extension ClusterEvent: Described {
    public static var notes: [String: Note] {
        [
            "id": .init(.integer(minimum: 1)),
            "time": .init(.integer(minimum: nil), "Milliseconds since 1970, by the clock of the node that reported the event."),
            "code": "Stable identifier of the message, such as node-fenced. Absent in events from before configuration level 13.",
            "fields": "Values that the message refers to, such as node, vm and reason.",
            "user": "User who requested the operation.",
        ]
    }
}
