import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext
import VMDefinitions

extension MachineService {
    /// Handles ``Endpoints/startOutlook``.
    func startOutlook(for definition: VMDefinition) async throws(APIError) -> StartOutlook {
        let state = await registry.state
        let nodes = try await nodeStatuses()
        let warning = StartWarning(nodes: nodes.map(\.facts), overcommitPercent: state?.memoryPercent ?? MemoryPromise.usual)
        // A form can be incomplete. The request that saves it reports the invalid fields.
        guard DefinitionRules.problems(in: definition, mayLackSizes: true).isEmpty else {
            return StartOutlook(warning: warning.text(memoryMiB: definition.memoryMiB))
        }
        var vm = state?.machines.values.first { $0.machine.definition.id == definition.id }
        vm?.planned = definition
        let needsFreeMemory = state != nil && vm?.desired != .running && definition.isTemplate != true
        var outlook = StartOutlook(warning: warning.text(for: definition, needsFreeMemory: needsFreeMemory, startupMiB: vm?.startupMiB))
        if let state, definition.hasHostDevices {
            let facts = state.nodes.compactMapValues { member in nodes.first { $0.name == member.name }?.facts }
            outlook.notes = state.passthroughNotes(for: definition, policy: vm?.policy, facts: facts)
        }
        return outlook
    }
}
