import ClusterModel

extension ClusterState {
    /// Whether a failover request also selects a VM that has already failed over, so that it completes an interrupted request.
    ///
    /// - Parameters:
    ///   - commits: Whether the request commits at once. Such a failover leaves no record besides the generation.
    ///   - peer: The role that the other site has last claimed for the VM. A failback there ends the failover.
    public func repeatsFailover(of vm: ClusterMachine, commits: Bool, peer: ReplicationRole?) -> Bool {
        guard let replication = vm.replication, replication.role == .primary, peer != .replica else { return false }
        if vm.uncommittedFailover != nil { return true }
        return commits && hasLevel(Self.recoveryLevel) && replication.generation > 1 && replication.isAcquired != true
    }
}
