import ClusterModel

/// Like ``place(_:on:beside:images:)``, for running VMs that keep their memory.
///
/// - Parameter enlarged: The VMs with enlarged ``VirtioQueues``. Fewer nodes can receive them, so they are placed first.
public func placeMigrations(
    _ machines: [ClusterMachine], enlarged: Set<VMName>, on nodes: [NodeID: NodeFacts], in state: ClusterState
) -> Placement {
    let accepting = nodes.filter { !VirtioQueues.areRejected(byQEMU: $0.value.qemuVersion) }
    let restricted = machines.filter { enlarged.contains($0.name) }
    guard !restricted.isEmpty, let rejecting = nodes.keys.filter({ accepting[$0] == nil }).min().flatMap({ nodes[$0] }) else {
        return place(machines, on: nodes, beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
    }
    let first = place(
        restricted, on: accepting, beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
    var (remaining, all) = (nodes, state.machines)
    for machine in restricted {
        guard let node = first.nodes[machine.name] else { continue }
        remaining[node]?.memoryAvailableMiB -= machine.neededMemory
        all[machine.name]?.owner = node
    }
    var placement = place(
        machines.filter { !enlarged.contains($0.name) }, on: remaining, beside: all.values, images: state.images ?? [:],
        ruleSets: state.ruleSets ?? [:])
    placement.nodes.merge(first.nodes) { $1 }
    for (vm, reason) in first.left {
        let node = rejecting.node.rawValue
        placement.left[vm] =
            (accepting.isEmpty ? "" : reason + " ") + VirtioQueues.refusal(of: vm, on: node, qemuVersion: rejecting.qemuVersion)
            + " Restart it there: " + VirtioQueues.remedy(for: vm.rawValue, on: node)
        placement.causes[vm] = .incompatible
    }
    return placement
}
