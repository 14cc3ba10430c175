import ClusterModel

extension ProtectionVerdict: Described {}
extension ProtectionProblem.Kind: Described {}
extension ProtectionProblem: Described {}
extension VMProtection: Described {}
extension ProtectionStatus.State: Described {}
extension ProtectionStatus: Described {
    public static var notes: [String: Note] {
        [
            "state": "The state is off if the protection is not configured, and pending before the first backup or recovery point.",
            "destination": "Node on which the VM would restart.",
            "newestAt": "Time of the newest good backup or recovery point.",
        ]
    }
}
extension FailureImpact: Described {
    public static var notes: [String: Note] { ["node": "Absent for the witness.", "keepsQuorum": "Absent if unknown."] }
}
extension ProtectionReport: Described {
    public static var notes: [String: Note] {
        ["problems": "The most severe first.", "nodes": "Effect of the failure of each node that is up."]
    }
}
