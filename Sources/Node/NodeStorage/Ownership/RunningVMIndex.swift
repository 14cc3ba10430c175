import ClusterModel

/// Caches the VMs that should run on each node, so that periodic work does not visit stopped VMs.
package struct RunningVMIndex {
    private var indexed: [VMName: ClusterMachine] = [:]
    private var byOwner: [NodeID: [ClusterMachine]] = [:]

    package init() {}

    /// The VMs of a node whose desired state is running, sorted by name.
    package mutating func machines(on node: NodeID, in state: ClusterState) -> [ClusterMachine] {
        if state.machines != indexed {
            let running = state.machines.values.filter { $0.desired == .running }
            byOwner = Dictionary(grouping: running.sorted { $0.name < $1.name }, by: \.owner)
        }
        // Dictionaries that share their storage compare in constant time.
        indexed = state.machines
        return byOwner[node] ?? []
    }
}
