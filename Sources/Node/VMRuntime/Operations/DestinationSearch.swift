import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext

/// Finds the best destination for a migration: the first node in placement order that passes the preflight checks.
enum DestinationSearch {
    static func bestNode(_ vm: isolated some VMHandle) async throws(APIError) -> BestNode {
        let name = vm.name
        guard let state = await vm.registry.state, let machine = state.machines[name] else {
            throw vm.error(
                .refused, "Selecting a node requires a replicated configuration. Specify the destination: apus vm migrate \(name) --to NODE"
            )
        }
        guard vm.local != nil else { throw vm.error(.refused, "\(name) is not running. Move it with: apus vm move \(name)") }
        let migrating = machine.migrating(with: vm.dynamicMemory)
        var facts = try await vm.factsOfTakers(in: state)
        var rejections: [String] = []
        // Each round removes one node.
        while true {
            switch DestinationChoice(for: migrating, in: state, on: facts) {
            case .impossible(let reason):
                throw vm.error(
                    .refused, "No other node can take \(name): " + (rejections.isEmpty ? reason : rejections.joined(separator: " ")))
            case .found(let best):
                let request = MigrationOrder(vm: name, destination: best.node, kind: .live)
                let refusals: [String]
                do { refusals = try await MigrationPreflight.refusals(vm, of: request) } catch { refusals = [error.message] }
                if refusals.isEmpty { return BestNode(node: best.node, reason: ([best.reason] + rejections).joined(separator: " ")) }
                rejections += refusals.filter { !rejections.contains($0) }
                facts = facts.filter { $0.value.node != best.node }
            }
        }
    }
}
