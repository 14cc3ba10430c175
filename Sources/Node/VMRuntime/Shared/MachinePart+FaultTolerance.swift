import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext

/// Rejects the setting faultTolerance where a VM could not have a standby.
extension MachinePart {
    /// Checks a new VM, which has no space on a volume yet. The log checks its volume when it assigns a standby.
    nonisolated func requireFaultTolerance(for definition: VMDefinition) async throws(APIError) {
        guard definition.isFaultTolerant == true, let volume = await registry.state?.volumes.keys.min() else { return }
        let slot = OwnershipSlot(disk: volume, index: 0)
        try await requireStandbyNodes(
            for: VirtualMachine(definition: definition, extents: [:], firmwareVariables: nil, ownershipSlot: slot))
    }

    /// Checks a change that enables the setting, or that changes the disks of a VM that runs with it.
    nonisolated func checkFaultTolerance(of wanted: VMDefinition, replacing entry: ClusterMachine, isRunning: Bool) async throws(APIError) {
        let current = entry.machine.definition
        let grown = wanted.disks.first { disk in current.disks.contains { $0.name == disk.name && $0.byteCount < disk.byteCount } }
        if isRunning, current.isFaultTolerant == true, let grown {
            throw error(
                .refused,
                "Disk \(grown.name) of \(entry.name) cannot grow while the VM runs with fault tolerance. Stop it first: "
                    + "apus vm stop \(entry.name)")
        }
        guard wanted.isFaultTolerant == true, (entry.planned ?? current).isFaultTolerant != true else { return }
        var machine = entry.machine
        machine.definition = wanted
        try await requireStandbyNodes(for: machine)
    }

    private nonisolated func requireStandbyNodes(for machine: VirtualMachine) async throws(APIError) {
        let facts = try await nodeStatuses().compactMap(\.facts)
        if let refusal = await registry.state?.faultToleranceRefusal(of: machine, nodes: facts) { throw error(.refused, refusal) }
    }
}
