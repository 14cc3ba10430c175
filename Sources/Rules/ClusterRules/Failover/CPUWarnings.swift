import ClusterModel

extension ClusterState {
    /// Warns about a node that cannot use KVM, or that lacks CPU features which VMs of the cluster use.
    ///
    /// - Returns: nil if the node's CPU can run every VM.
    public func cpuWarning(about node: NodeFacts) -> String? {
        if let problem = node.accelerationProblem { return "\(node.node) accepts no VMs because it cannot use KVM: \(problem)." }
        let byCPU = Dictionary(grouping: machines.values, by: \.machine.definition.requiredCPUFeatures)
        var affected: [VMName] = []
        var missing: Set<String> = []
        for alike in byCPU.values {
            let lacking = alike.first.map { node.missingFeatures(for: $0.machine.definition) } ?? []
            if lacking.isEmpty { continue }
            affected += alike.map(\.name)
            missing.formUnion(lacking)
        }
        guard let first = affected.min() else { return nil }
        return "\(node.node) cannot run \(abbreviatedList(affected.sorted().map(\.rawValue), showing: 3)): it lacks the CPU "
            + "\(missing.count == 1 ? "feature" : "features") \(abbreviatedList(missing.sorted())). To use only features that all nodes "
            + "share, run `apus vm set \(first) cpu=best` and restart the VM."
    }
}
