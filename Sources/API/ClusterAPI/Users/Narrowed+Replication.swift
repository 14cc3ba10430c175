import ClusterModel

extension RecoveryPoint: OfNoOtherMachine {}
extension ReplicaSyncResult: OfNoOtherMachine {}

extension ReplicaStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> ReplicaStatus? {
        guard sight.machines[name] == id else { return nil }
        var seen = self
        seen.problem = sight.text(problem)
        seen.siteFailover?.reason = sight.text(siteFailover?.reason)
        seen.progress?.problem = sight.text(progress?.problem)
        return seen
    }
}

extension RelocatedVM: Narrowed {
    public func narrowed(to sight: MachineSight) -> RelocatedVM? { (tags ?? []).contains { sight.tags.contains($0) } ? self : nil }
}

extension ReplicationRuleStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> ReplicationRuleStatus? { sight.tags.contains(tag) ? self : nil }
}
