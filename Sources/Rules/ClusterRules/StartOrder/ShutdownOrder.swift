import ClusterModel

/// The order in which guests shut down with the cluster: low priority first, and each VM before the VMs that it depends on.
public enum ShutdownOrder {
    /// VMs that still run after this time are powered off.
    public static let limit = Duration.seconds(240)
    /// The longest time for which one stage delays the next, and the least time that the last stage gets.
    private static let stageTimeout = Duration.seconds(60)

    /// Returns the VMs that can be asked to shut down now.
    ///
    /// - Parameters:
    ///   - running: The VMs that still run, on any node.
    ///   - elapsed: The time since the shutdown began.
    public static func due(in state: ClusterState, running: some Sequence<VMName>, after elapsed: Duration) -> Set<VMName> {
        let lowestRank = MachinePolicy.Priority.allCases.count - 1
        var stages = state.machines.filter { $0.value.desired == .running }.mapValues { lowestRank - $0.rank }
        for name in StartDependencies(in: state).startOrder.reversed() {
            guard let stage = stages[name] else { continue }
            for dependency in state.machines[name]?.policy?.startAfter ?? [] {
                stages[dependency] = stages[dependency].map { max($0, stage + 1) }
            }
        }
        let timeout = min(stageTimeout, (limit - stageTimeout) / max(stages.values.max() ?? 1, 1))
        let current = max(running.compactMap { stages[$0] }.min() ?? .max, Int(elapsed / timeout))
        return Set(stages.filter { $0.value <= current }.keys)
    }
}
