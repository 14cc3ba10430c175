import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership

/// A part of the node service that reads and changes the replicated configuration. A node with a fixed list of nodes has none.
package protocol ClusterComponent: NodeComponent {
    nonisolated var context: ClusterContext { get }
}

extension ClusterComponent {
    /// The cluster this node belongs to; nil while it is free.
    package nonisolated var member: MemberRecord? { context.member }

    package nonisolated func requireMember() throws(APIError) -> MemberRecord {
        guard let member else {
            throw error(.refused, "\(node) is not a member of a cluster. Create one with `apus cluster create`.")
        }
        return member
    }

    /// What the engine knows.
    package nonisolated func memberView() async throws(APIError) -> ClusterMember.View {
        try context.requireCluster()
        guard let view = await context.engine.view else {
            let reason =
                context.folder.isStopped
                ? "The node was stopped. Start it with: apus node start \(node)" : await context.memberState().note ?? ""
            throw error(.refused, "\(node) is a cluster member but is not active in the cluster. \(reason)")
        }
        return view
    }

    /// The configuration where it can be changed.
    package nonisolated func openState() async throws(APIError) -> ClusterState {
        let member = try requireMember()
        guard await context.engine.state().phase == .open, let state = await context.engine.configuration() else {
            throw error(.refused, "Cannot change cluster \(member.cluster) because this node has no quorum. See: apus cluster status")
        }
        return state
    }

    /// - Throws: Also when not all nodes are known to understand the command.
    package nonisolated func change(_ command: ClusterCommand) async throws(APIError) {
        if let obstacle = try await memberView().state.obstacle(to: command) { throw error(.refused, obstacle) }
        try await context.engine.propose(command, requestedBy: requester)
    }

    package nonisolated func begin(
        _ kind: ClusterChange.Kind, of subject: String, title: String? = nil,
        work: @escaping @Sendable (_ report: @escaping @Sendable (String) async -> Void) async throws -> String
    ) async throws(APIError) -> ClusterChange {
        let first = ClusterChange(id: UUID(), kind: kind, subject: subject)
        let begun = await context.changes.begin(first) { [context] change in
            if let title { await context.changeTitles.set(title, for: first.id, known: context.changes.entries.map(\.status.id)) }
            do {
                let message = try await work { text in await change { $0.steps.append(ClusterChange.Step(at: Date(), text: text)) } }
                await change { ($0.outcome, $0.message) = (.done, message) }
            } catch { await change { ($0.outcome, $0.message) = (.failed, "\(error)") } }
            return nil
        }
        if let begun { return begun }
        let other = await context.changes.current
        throw error(
            .busy,
            "Another cluster operation is in progress: "
                + "\(other.map { "\($0.kind.rawValue) \($0.subject)" } ?? "it has just finished"). Try again after it.")
    }
}
