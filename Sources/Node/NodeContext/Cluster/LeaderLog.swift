import ClusterModel
import Membership

/// The replicated configuration, as the components that run on the leader use it.
package protocol LeaderLog: Sendable {
    /// The current configuration if this node is the leader, otherwise nil.
    func stateToLead() async -> ClusterState?
    /// The nodes in the current Corosync membership.
    var ring: [NodeID] { get async }
    /// Proposes a change on behalf of the cluster, and waits for the result.
    func submit(_ command: ClusterCommand) async -> OrderOutcome
}

extension ClusterContext: LeaderLog {
    package var ring: [NodeID] { get async { await engine.view?.standing.ring ?? [] } }

    package func submit(_ command: ClusterCommand) async -> OrderOutcome { await engine.submit(command, requestedBy: nil).outcome }
}
