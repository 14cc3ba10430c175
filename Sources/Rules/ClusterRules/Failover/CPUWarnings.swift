import ClusterModel

extension ClusterState {
    /// Warns about a node that cannot use KVM, or that lacks CPU features or models which VMs of the cluster use.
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
        guard let first = affected.min() else { return cpuModelWarning(about: node) }
        return "\(node.node) cannot run \(abbreviatedList(affected.sorted().map(\.rawValue), showing: 3)): it lacks the CPU "
            + "\(missing.count == 1 ? "feature" : "features") \(abbreviatedList(missing.sorted())). To use only features that all nodes "
            + "share, run `apus vm set \(first) cpu=best` and restart the VM."
    }

    /// A node can have every listed feature of a VM and still lack the model that `best` selected, for example with an older QEMU.
    private func cpuModelWarning(about node: NodeFacts) -> String? {
        let unsupported = Set(CPUGeneration.all.map(\.model)).subtracting(node.cpuModels)
        let affected = machines.values.filter { unsupported.contains($0.machine.definition.cpuModel) }
        let names: [String] = affected.map(\.name).sorted().map(\.rawValue)
        guard let first = names.first else { return nil }
        let models = Set(affected.map(\.machine.definition.cpuModel)).sorted()
        return "\(node.node) cannot run \(abbreviatedList(names, showing: 3)): it does not support the CPU "
            + "\(models.count == 1 ? "model" : "models") \(abbreviatedList(models)). To use a model that all nodes support, "
            + "run `apus vm set \(first) cpu=best` and restart the VM."
    }
}
