import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext

extension MachinePart {
    /// Rejects a new or changed trunk that contains a VLAN which this host keeps from its guests.
    package nonisolated func checkTrunks(of definition: VMDefinition, current: VMDefinition? = nil) async throws(APIError) {
        let changed = definition.interfaces.filter { new in
            new.vlans != nil && current?.interfaces.contains { $0.place == new.place } != true
        }
        guard !changed.isEmpty else { return }
        if let problem = changed.compactMap(try await ownFacts().trunkProblem).first { throw error(.refused, problem) }
    }
}
