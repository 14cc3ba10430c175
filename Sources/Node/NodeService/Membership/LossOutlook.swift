import ClusterModel
import ClusterRules

/// What the loss of a node would cost, as it was some seconds ago.
struct LossOutlook: Sendable {
    let machines: MachineService
    private let outlook = Outlook<(shortages: [NodeShortage], cpuWarnings: [String], takers: Set<NodeID>)>()

    init(machines: MachineService) { self.machines = machines }

    /// nil while it is not known: with a node more or less everything is different.
    func shortages(in state: ClusterState) async -> [NodeShortage]? {
        await outlook.known.flatMap { $0.takers == Self.takers(in: state) ? $0.shortages : nil }
    }

    /// Warnings about nodes whose CPU cannot run all VMs; empty while that is not known.
    func cpuWarnings(in state: ClusterState) async -> [String] {
        await outlook.known.flatMap { $0.takers == Self.takers(in: state) ? $0.cpuWarnings : nil } ?? []
    }

    private static func takers(in state: ClusterState) -> Set<NodeID> { Set(state.nodes.values.filter(\.takesMachines).map(\.id)) }

    /// Has the nodes asked in the background, unless they were a moment ago.
    func renew(in state: ClusterState, after age: Duration) async {
        guard state.nodes.count > 1 else { return }
        // A node that has just come back may not answer yet.
        let age = await shortages(in: state) == nil ? min(age, .seconds(1)) : age
        await outlook.renew(after: age) { [machines] known in
            // A node that cannot say what it has itself is asked again the next time.
            guard let facts = try? await machines.factsOfTakers(in: state), Set(facts.keys) == Self.takers(in: state) else { return known }
            let warnings = facts.sorted { $0.key < $1.key }.compactMap { state.cpuWarning(about: $0.value) }
            return (state.shortages(on: facts), warnings, Set(facts.keys))
        }
    }
}
