import ClusterAPI
import ClusterModel
import ClusterRules
import Membership

extension ClusterComponent {
    /// Applies all commands or none, and only if the preconditions hold.
    package nonisolated func change(_ commands: [ClusterCommand], if preconditions: [Precondition]) async throws(APIError) {
        let state = try await memberView().state
        let proposals: [ClusterCommand]
        do { proposals = try state.proposals(for: commands, if: preconditions) } catch { throw self.error(.refused, "\(error)") }
        for command in proposals { try await change(command) }
    }
}

extension MachineRegistry {
    /// Applies all commands or none, and only if the preconditions hold. Otherwise like ``settle(_:requestedBy:isDone:)``.
    package func settle(
        _ commands: [ClusterCommand], if preconditions: [Precondition], requestedBy: String?, isDone: @Sendable (ClusterState) -> Bool
    ) async throws {
        guard let state = await state else {
            throw APIError(.refused, "The cluster configuration is not available. See: apus cluster status")
        }
        let proposals: [ClusterCommand]
        do { proposals = try state.proposals(for: commands, if: preconditions) } catch { throw APIError(.refused, "\(error)") }
        for command in proposals { try await settle(command, requestedBy: requestedBy, isDone: isDone) }
    }
}
