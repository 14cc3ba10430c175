import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext
import VMDefinitions

extension MachineService {
    /// Handles ``Endpoints/startOutlook``.
    func startOutlook(for definition: VMDefinition) async throws(APIError) -> StartOutlook {
        let state = await registry.state
        let warning = StartWarning(
            nodes: try await nodeStatuses().map(\.facts), overcommitPercent: state?.memoryPercent ?? MemoryPromise.usual)
        // A form can be incomplete. The request that saves it reports the invalid fields.
        guard DefinitionRules.problems(in: definition, mayLackSizes: true).isEmpty else {
            return StartOutlook(warning: warning.text(memoryMiB: definition.memoryMiB))
        }
        let isRunning = state?.machines.values.contains { $0.machine.definition.id == definition.id && $0.desired == .running } ?? true
        return StartOutlook(warning: warning.text(for: definition, needsFreeMemory: !isRunning && definition.isTemplate != true))
    }
}
