import ClusterModel

extension ClusterState {
    /// Whether a failover request also selects a VM that has already failed over, so that it completes an interrupted request.
    ///
    /// - Parameter peer: The role that the other site has last claimed for the VM. A failback there ends the failover.
    public func repeatsFailover(of vm: ClusterMachine, peer: ReplicationRole?) -> Bool {
        vm.replication?.role == .primary && peer != .replica && vm.awaitsCommit
    }
}
