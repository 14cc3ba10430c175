import ClusterModel

extension ClusterState {
    /// The warnings of the cluster status about failed and overdue rehearsals.
    public var rehearsalWarnings: [String] { rehearsalProblems.map { "\($0.message) \($0.remedy)" } }

    /// The same for the protection report.
    var rehearsalProblems: [ProtectionProblem] {
        (rehearsals?.records ?? []).compactMap { record in
            let name = record.schedule.name
            guard let condition = record.result?.problem.map({ "failed. \($0)" }) ?? (record.isOverdue ? "is overdue." : nil) else {
                return nil
            }
            let failed = (record.result?.vms ?? []).filter { $0.recoverySeconds == nil && machines[$0.name] != nil }
            return ProtectionProblem(
                .replica, .warning, "Rehearsal \(name) \(condition)", remedy: "See: apus replica rehearsal show \(name)",
                machines: failed.map(\.name))
        }
    }
}
