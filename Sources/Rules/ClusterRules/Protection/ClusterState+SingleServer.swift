import ClusterModel

extension ClusterState {
    /// Whether the cluster is one node with a local disk. It accepts no other nodes, so the lack of failover is not a fault.
    public var isSingleServer: Bool { nodes.count == 1 && backends?.values.contains { $0.local != nil } == true }

    static let singleServerTolerance = "A single server has no failover. If it fails, its VMs are down until it starts again."

    /// The start of the protection summary. It keeps the verdict OK from suggesting that the VMs would survive the loss of the server.
    func singleServerSummary(of vms: [VMProtection]) -> String {
        let count = vms.count { $0.backup.state == .off && $0.replica.state == .off && machines[$0.name]?.replication?.role != .test }
        return "Single server without failover."
            + (count == 0 ? "" : " \(count) \(count == 1 ? "VM has" : "VMs have") no backup plan and no replica.")
    }
}
