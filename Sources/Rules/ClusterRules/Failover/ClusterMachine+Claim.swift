import ClusterModel

extension ClusterMachine {
    /// The command with which a node takes the VM when the log and the ownership record disagree; nil if no higher epoch exists.
    public func claim(by node: NodeID) -> ClusterCommand? {
        guard epoch < .max else { return nil }
        return .changeOwner(change: OwnerChange(machine: name, from: owner, to: node, epoch: epoch + 1, cause: .reconciliation))
    }
}
