import ClusterModel

extension QuorumModel: Described {}
extension NodeState: Described {}
extension WitnessStatus.Condition: Described { public static var schemaName: String? { "WitnessCondition" } }
extension ClusterStatusReport.MemberLine: Described { public static var schemaName: String? { "ClusterMemberLine" } }
extension ClusterStatusReport.WitnessLine: Described { public static var schemaName: String? { "ClusterWitnessLine" } }
extension NodeShortage: Described {
    public static var notes: [String: Note] {
        ["machines": "Names of the VMs, at most \(longestList).", "count": .init(.integer(minimum: 1))]
    }
}
extension SetMemoryRequest: Described {
    public static var notes: [String: Note] {
        ["percent": "Percentage of each host's memory, \(MemoryPromise.allowed.lowerBound) to \(MemoryPromise.allowed.upperBound)."]
    }
}
extension NoteEventRequest: Described {
    public static var notes: [String: Note] { ["sentence": "One line of text, at most \(maximumByteCount) bytes."] }
}
extension SettingChange: Described {}
extension EventQuery: Described {}
extension ClusterEvent.Kind: Described {}
extension ClusterEvent.Severity: Described {}
extension ClusterEvent: Described {
    public static var notes: [String: Note] { ["id": .init(.integer(minimum: 1)), "time": .init(.integer(minimum: nil))] }
}
