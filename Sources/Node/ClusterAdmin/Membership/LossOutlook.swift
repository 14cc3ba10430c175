import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import VMRuntime

/// What the loss of a node would cost, as it was some seconds ago.
struct LossOutlook: Sendable {
    let machines: MachineService
    private let outlook = RefreshingCache<
        (shortages: [NodeShortage], obstacles: [FailoverObstacle], warnings: [String], takers: Set<NodeID>)
    >()

    init(machines: MachineService) { self.machines = machines }

    /// nil while it is not known: with a node more or less everything is different.
    func shortages(in state: ClusterState) async -> [NodeShortage]? {
        await outlook.known.flatMap { $0.takers == Self.takers(in: state) ? $0.shortages : nil }
    }

    /// Warnings about the CPUs, networks and console certificates of the nodes; empty while they are not known.
    func warnings(in state: ClusterState) async -> [String] {
        await outlook.known.flatMap { $0.takers == Self.takers(in: state) ? $0.warnings : nil } ?? []
    }

    /// nil while they are not known.
    func failoverObstacles(in state: ClusterState) async -> [FailoverObstacle]? {
        guard state.nodes.count > 1 else { return state.failoverForecast(facts: [:], at: WallTime(Date())).obstacles }
        return await outlook.known.flatMap { $0.takers == Self.takers(in: state) ? $0.obstacles : nil }
    }

    private static func takers(in state: ClusterState) -> Set<NodeID> { Set(state.nodes.keys.filter(state.acceptsVMs)) }

    /// Has the nodes asked in the background, unless they were a moment ago.
    func renew(in state: ClusterState, after age: Duration) async {
        guard state.nodes.count > 1 else { return }
        // A node that has just come back may not answer yet.
        let age = await shortages(in: state) == nil ? min(age, .seconds(1)) : age
        await outlook.renew(after: age) { [machines] known in
            // A node that cannot say what it has itself is asked again the next time.
            guard let facts = try? await machines.placementFacts(in: state), Set(facts.keys) == Self.takers(in: state) else { return known }
            let warnings = facts.sorted { $0.key < $1.key }.flatMap { _, node -> [String] in
                // This node reports its own certificate also without quorum.
                [state.cpuWarning(about: node), node.node == machines.node ? nil : node.certificateWarning].compactMap(\.self)
                    + state.networkWarnings(about: node)
            }
            let forecast = state.failoverForecast(facts: facts, at: WallTime(Date()))
            return (forecast.shortages, forecast.obstacles, warnings, Set(facts.keys))
        }
    }
}
