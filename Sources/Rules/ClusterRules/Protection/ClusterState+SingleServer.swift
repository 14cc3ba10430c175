import ClusterModel

extension ClusterState {
    /// Whether the cluster is one node with a local disk. It accepts no other nodes, so the lack of failover is not a fault.
    public var isSingleServer: Bool { nodes.count == 1 && backends?.values.contains { $0.local != nil } == true }

    static let singleServerTolerance = "A single server has no failover. If it fails, its VMs are down until it starts again."

    /// The VMs that no plan includes. On a single server, they would be lost with its disk, so they are reported without any plan too.
    func missingBackupNotice(about vms: [VMProtection]) -> ProtectionProblem? {
        guard isSingleServer else { return unplannedVMNotice }
        let names = vms.filter { $0.backup.state == .off && $0.replica.state == .off }.map(\.name).filter { name in
            machines[name].map { $0.replication?.role != .test && $0.machine.definition.needsBackup != false } == true
        }
        guard !names.isEmpty else { return nil }
        return ProtectionProblem(
            .backup, .warning, "\(names.count) \(names.count == 1 ? "VM has" : "VMs have") no backup plan and no replica.",
            remedy: "Create a backup plan with `apus backup add PLAN --to LOCATION`. \(Self.noBackupAdvice)", machines: names)
    }
}
