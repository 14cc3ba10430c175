import ClusterModel

/// The next node for each VM that its owner has released after a failed start.
///
/// The best node that has not failed comes first. After that, the nodes take turns, so a repair of any of them starts the VM.
public struct StartReassignment: Hashable, Sendable {
    /// One command for each VM, highest priority first.
    public var commands: [ClusterCommand] = []

    /// - Parameters:
    ///   - released: See ``ClusterState/releasedVMs``.
    ///   - nodes: The nodes that accept VMs.
    ///   - immovable: The VMs whose owner may still write to their disks. They stay on that node.
    public init(of released: [ClusterMachine], in state: ClusterState, on nodes: [NodeID: NodeFacts], immovable: Set<VMName> = []) {
        var pool = NodePool(
            nodes, others: state.machines.values, leaving: Set(released.map(\.name)), images: state.images ?? [:],
            ruleSets: state.ruleSets ?? [:])
        for vm in released.map(\.starting).sorted(by: { ($0.rank, $1.neededMemory, $0.name) < ($1.rank, $0.neededMemory, $1.name) }) {
            guard let start = vm.pendingStart else { continue }
            let ids = pool.ids
            let scores = immovable.contains(vm.name) ? [] : pool.scores(for: vm)
            let untried = scores.filter { !start.hasFailed(on: ids[$0.index]) }.min()
            let next = untried ?? start.failures.lazy.compactMap { failure in scores.first { ids[$0.index] == failure.node } }.first
            if let next { pool.assign(vm, to: next.index) }
            let node = next.map { ids[$0.index] } ?? vm.owner
            // The VM stays released until its owner returns or is fenced, or another node can run it.
            guard state.nodes[node]?.presence == .up else { continue }
            var problem: String?
            if untried == nil {
                let others =
                    immovable.contains(vm.name)
                    ? ["The VM cannot leave \(state.name(of: vm.owner)), because that node may still have writes to its disks in flight."]
                    : pool.facts.indices.filter { !start.hasFailed(on: ids[$0]) }.prefix(3).map { pool.facts[$0].node }
                        .map { pool.rejection(of: vm, on: $0) }
                problem = (Self.describe(start.failures, in: state) + others).joined(separator: " ")
            }
            commands.append(.changeStart(machine: vm.name, epoch: vm.epoch, change: .reassign(to: node, problem: problem)))
        }
    }

    private static func describe(_ failures: [PendingStart.Failure], in state: ClusterState) -> [String] {
        var sentences = failures.sorted { $0.node < $1.node }.compactMap { failure in
            failure.reason.map { "On \(state.name(of: failure.node)): \($0)\($0.hasSuffix(".") ? "" : ".")" }
        }
        let others = failures.filter { $0.reason == nil }.map(\.node).sorted().map(state.name(of:))
        if !others.isEmpty { sentences.append("The start also failed on \(abbreviatedList(others)).") }
        return sentences
    }
}

extension ClusterState {
    /// The VMs that wait for a ``StartReassignment``. Those of a fenced node fail over with its other VMs instead.
    public var releasedVMs: [ClusterMachine] {
        machines.values.filter { $0.pendingStart?.release != nil && !hasFencedOwner($0) }
    }

    /// How long the owner repeats a failing start before it releases the VM.
    public func startPatience(for vm: ClusterMachine) -> Duration {
        // The cause of a failed restart is often temporary, and the VM belongs on its node.
        guard let start = vm.pendingStart else { return .seconds(15) }
        let others = nodes.keys.filter { $0 != vm.owner && acceptsVMs($0) }
        if start.problem != nil { return max(.seconds(30) / (others.count + 1), .seconds(4)) }
        // The last node waits longer, because its release causes an error event.
        return others.allSatisfy(start.hasFailed) ? .seconds(5) : .seconds(1)
    }
}
