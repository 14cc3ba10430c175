import ClusterModel

extension QuorumModel: Described {}
extension NodeState: Described {}
extension WitnessStatus.Condition: Described { public static var schemaName: String? { "WitnessCondition" } }

extension ClusterStatusReport.MemberLine: Described {
    public static var notes: [String: Note] { ["isPresent": "seen by the node that was asked"] }
    public static var schemaName: String? { "ClusterMemberLine" }
}
extension ClusterStatusReport.WitnessLine: Described {
    public static var notes: [String: Note] { ["holder": "as the asked node read last"] }
    public static var schemaName: String? { "ClusterWitnessLine" }
}
extension FailoverObstacle: Described {}
extension FailoverObstacle.Cause: Described {}
extension NodeShortage: Described {
    public static var notes: [String: Note] {
        [
            "machines": "at most \(longestList)",
            "count": .init(.integer(minimum: 1), "how many there are"),
            "reason": "why no other node can run the first of these VMs; absent if only memory is missing",
        ]
    }
}
extension ClusterStatusReport: Described {
    public static var notes: [String: Note] {
        [
            "node": "the one that was asked",
            "isOpen": "whether its partition may run machines and change things",
            "leader": "the node that gives changes their order",
            "secondsUntilStop": "how long VMs stay paused without quorum before they are stopped, unless stopsPausedVMs is false",
            "isIsolated": "whether the node that was asked has no quorum and keeps its VMs running",
            "isolationLimitSeconds": "how long a node may stay isolated before it is fenced; absent for no limit",
            "tokenMilliseconds": "Corosync's token timeout for two nodes",
            "usesMigrationNetwork": "whether the cluster may fall back to the migration network",
            "tolerance": "what may fail next",
            "shortages": "machines that would stay down if a node were lost",
            "memoryPercent": "how much of its memory each host may promise to guests",
            "index": "the last change that this node knows",
        ]
    }
}
extension SetQuorumRequest: Described {
    public static var notes: [String: Note] {
        [
            "secondsUntilStop": "at most 86400",
            "stopsPausedVMs": "false removes the limit of secondsUntilStop",
            "isolationLimitSeconds": "0 to 604800; with 0, a node without quorum pauses its VMs at once",
            "hasIsolationLimit": "false removes the isolation limit",
            "tokenMilliseconds": "1000 to 5000",
            "isWitnessInMaintenance": "out of the count, for work on the array",
        ]
    }
}
extension SetMemoryRequest: Described {
    public static var notes: [String: Note] {
        ["percent": "of each host's memory, \(MemoryPromise.allowed.lowerBound) to \(MemoryPromise.allowed.upperBound)"]
    }
}
extension SetWitnessRequest: Described {
    public static var notes: [String: Note] { ["force": "destroy what the disk or folder carries"] }
}
extension NoteEventRequest: Described {
    public static var notes: [String: Note] {
        [
            "sentence": "one line, at most \(maximumByteCount) bytes",
            "severity": "information unless told otherwise",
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
            "time": .init(.integer(minimum: nil), "milliseconds since 1970, by the clock of the node that told it"),
            "user": "who asked for it",
        ]
    }
}
