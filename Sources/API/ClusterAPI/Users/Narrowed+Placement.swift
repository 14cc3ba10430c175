import ClusterModel

extension ReadinessStatus: Narrowed {
    public func narrowed(to sight: MachineSight) -> ReadinessStatus? { ReadinessStatus(state, sight.text(detail)) }
}

extension BestNode: Narrowed {
    public func narrowed(to sight: MachineSight) -> BestNode? { BestNode(node: node, reason: sight.text(reason)) }
}

extension FailureForecast: Narrowed {
    public func narrowed(to sight: MachineSight) -> FailureForecast? {
        var seen = self
        seen.machines.removeAll { !sight.sees($0.name) }
        for index in seen.machines.indices { seen.machines[index].reason = sight.text(seen.machines[index].reason) }
        return seen
    }
}
