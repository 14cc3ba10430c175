import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import VMRuntime

/// Answers what-if requests and manages the settings of automatic balancing.
package struct PlacementService: NodeComponent {
    package let environment: NodeEnvironment
    private let machines: MachineService

    package init(environment: NodeEnvironment, machines: MachineService) {
        self.environment = environment
        self.machines = machines
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<PlacementService>] = [
        Route(Endpoints.whatIf) { try await $0.forecast(failureOf: $1.body.nodes) },
        Route(Endpoints.balancing) { service, _ in try await service.balancing() },
        Route(Endpoints.setBalancing) { try await $0.setBalancing($1.body, expecting: $1.revision) },
    ]

    private func state() async throws(APIError) -> ClusterState {
        try registry.requireCluster()
        guard let state = await registry.state else {
            throw error(.unreachable, "The cluster configuration is not available on \(node). See: apus cluster status")
        }
        return state
    }

    private func forecast(failureOf names: [NodeName]) async throws(APIError) -> FailureForecast {
        guard !names.isEmpty else { throw error(.invalid, "Specify at least one node that fails.") }
        try await requireQuorum(to: "predict a failover")
        let state = try await state()
        if let unknown = names.first(where: { state.node(named: $0) == nil }) {
            throw error(.notFound, "There is no node \(unknown) in the cluster. See: apus node list")
        }
        let failed = Set(names.compactMap { state.node(named: $0)?.id })
        let facts = try await machines.factsOfMembers(in: state)
        let inactive = try await machines.machines().filter { [.stopped, .crashed, .lost].contains($0.state) }.map(\.machine.name)
        return state.forecast(failureOf: failed, facts: facts, inactive: Set(inactive), at: WallTime(Date()))
    }

    private func balancing() async throws(APIError) -> BalancingSettings { try await state().balancing ?? BalancingSettings() }

    private func setBalancing(_ change: BalancingChange, expecting revision: Revision?) async throws -> BalancingSettings {
        if let mistake = change.mistake { throw error(.invalid, mistake) }
        try await requireQuorum(to: "change automatic balancing")
        try await registry.settle([.setBalancing(change: change)], if: SettingsKey.balancing.expecting(revision), requestedBy: requester) {
            change.applied(to: $0.balancing) == $0.balancing
        }
        return try await balancing()
    }
}
