import ClusterAPI
import ClusterModel
import Foundation

@testable import Membership

extension TestNode {
    /// The API of a node that can only join a cluster.
    nonisolated var routes: RouteTable { RouteTable(Self.joinRoutes + Self.rejectedRoutes, of: self) }

    private static let joinRoutes: [Route<TestNode>] = [
        Route(Endpoints.prepareJoin) { node, call in
            await node.note("prepareJoin")
            return try await node.handler().prepareJoin(call.body)
        },
        Route(Endpoints.deliverMembership) { try await $0.handler().deliverMembership($1.body) },
        Route(Endpoints.activateMembership) { try await $0.handler().activateMembership($1.body) },
        Route(Endpoints.joinState) { try await $0.handler().joinState($1.body) },
        Route(Endpoints.abortJoin) { try await $0.handler().abortJoin($1.body) },
        Route(Endpoints.probeFree) { node, call in
            try await node.handler().check(secret: call.body.secret)
            return ProbeReply(evidence: .object([:]))
        },
    ]

    /// These calls are recorded and rejected, so that a test can see whether they passed the access check.
    private static let rejectedRoutes = [
        Endpoints.nodes.description, Endpoints.facts.description, Endpoints.disks.description, Endpoints.makeToken.description,
        Endpoints.membership.description, Endpoints.createCluster.description, Endpoints.destroyCluster.description,
    ].map { endpoint in
        Route<TestNode>(untyped: endpoint) { node, _ in
            await node.note(endpoint.path)
            throw APIError(.refused, "The test node does not implement \(endpoint).")
        }
    }

    private func handler() throws(APIError) -> JoinHandler {
        guard let joinHandler else { throw APIError(.failed, "The test node has not started.") }
        return joinHandler
    }
}
