import ClusterModel

extension ClusterState {
    /// Whether the cluster is one node with a local disk. It accepts no other nodes, so the lack of failover is not a fault.
    public var isSingleServer: Bool { nodes.count == 1 && backends?.values.contains { $0.local != nil } == true }

    static let singleServerTolerance = "A single server has no failover. If it fails, its VMs are down until it starts again."

    /// The VMs that would be lost with the disk of a single server. The verdict OK must not suggest that they are safe.
    func missingBackupNotice(about vms: [VMProtection]) -> ProtectionProblem? {
        guard isSingleServer else { return nil }
        let names = vms.filter { $0.backup.state == .off && $0.replica.state == .off && machines[$0.name]?.replication?.role != .test }
            .map(\.name)
        guard !names.isEmpty else { return nil }
        return ProtectionProblem(
            .backup, .warning, "\(names.count) \(names.count == 1 ? "VM has" : "VMs have") no backup plan and no replica.",
            remedy: "Create a backup plan with `apus backup add PLAN --to LOCATION`.", machines: names)
    }
}
