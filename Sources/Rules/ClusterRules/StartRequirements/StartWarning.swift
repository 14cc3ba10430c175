import ClusterModel

/// Explains why no node could start a new or changed VM. The warning does not prevent the change, because nodes can be added later.
public struct StartWarning: Sendable {
    private let nodes: [NodeFacts]
    private let subject: String
    private let overcommitPercent: Int

    /// - Parameter nodes: The facts of each node; nil for a node that does not respond.
    public init(nodes: [NodeFacts?], overcommitPercent: Int = MemoryPromise.usual) {
        self.nodes = nodes.compactMap(\.self)
        self.overcommitPercent = overcommitPercent
        subject = self.nodes.count == nodes.count ? "No node" : "No reachable node"
    }

    /// Returns a warning if the memory exceeds that of every node. It accepts any number, also one that a definition cannot have.
    public func text(memoryMiB: Int) -> String? {
        guard let largest = nodes.map({ $0.memoryTotalMiB * overcommitPercent / 100 }).max(), memoryMiB > largest else { return nil }
        return "\(subject) can start this VM. It needs \(Self.size(memoryMiB)) of memory, but the largest node can provide at most "
            + "\(Self.roundedSize(largest)). Reduce the memory of the VM."
    }

    /// Returns a warning if no node has the memory, the CPU, the machine type, the packages and the networks that the VM needs.
    ///
    /// - Parameters:
    ///   - definition: A valid definition.
    ///   - needsFreeMemory: False for a template, and for a running VM, whose memory the nodes already count as used.
    ///   - startupMiB: The ``ClusterMachine/startupMiB`` of an existing VM.
    public func text(for definition: VMDefinition, needsFreeMemory: Bool, startupMiB: Int? = nil) -> String? {
        if let text = text(memoryMiB: definition.memoryMiB) { return text }
        var requirements: [StartRequirement] = [.machineType(definition.machineType)]
        // The node resolves other model names, such as `best`, or rejects them.
        if nodes.contains(where: { $0.cpuModels.contains(definition.cpuModel) }) {
            requirements.append(.cpu(.init(definition: definition)))
        }
        if definition.isFaultTolerant == true { requirements.append(.checkpoints) }
        requirements += HostPackage.allCases.filter(definition.needs).map(StartRequirement.package)
        requirements += definition.interfaces.map { .network(.init(adapter: $0)) }

        let check = StartCheck(among: nodes)
        let obstacles = nodes.map { node in check.unmet(requirements, on: node).first { $0.severity == .blocking }?.text }
        guard let freeMiB = zip(nodes, obstacles).filter({ $0.1 == nil }).map(\.0.memoryCapacityMiB).max() else {
            let reasons = obstacles.compactMap(\.self).prefix(3).joined(separator: "; ")
            return nodes.isEmpty ? nil : "\(subject) can start this VM: \(reasons). Change the VM, or add what is missing to a node."
        }
        let neededMiB = definition.requiredMemoryMiB(assignedMiB: startupMiB)
        guard needsFreeMemory, freeMiB < neededMiB else { return nil }
        return "\(subject) can start this VM at the moment. It needs \(Self.size(neededMiB)) of memory, but at most "
            + "\(Self.roundedSize(freeMiB)) is free on a suitable node. Reduce the memory of the VM, or stop other VMs."
    }

    private static func size(_ mebibytes: Int) -> String { Quantity.text(mebibytes: UInt64(clamping: mebibytes)) }

    private static func roundedSize(_ mebibytes: Int) -> String { Quantity.text(roundingDown: UInt64(clamping: mebibytes) << 20) }
}
