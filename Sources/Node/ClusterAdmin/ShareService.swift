import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Membership
import NodeClient
import NodeContext
import NodeHost

/// Manages the cluster's file shares, and mounts them on this node.
package struct ShareService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    private let mounter: ShareMounter

    package init(environment: NodeEnvironment, context: ClusterContext) {
        (self.environment, self.context) = (environment, context)
        // The node's own copy of the configuration is available without quorum, which a witness on a share may have to provide.
        mounter = ShareMounter(host: SystemdShareHost(), logger: environment.logger) {
            guard context.member != nil else { return [:] }
            guard let state = await context.engine.view?.state, state.identity != nil else { return nil }
            return (state.shares ?? [:]).mapValues { ShareMounter.Target(record: $0, directory: state.directory(on: $0.share)) }
        }
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<ShareService>] = [
        Route(Endpoints.shares) { service, _ in try await service.shares() },
        Route(Endpoints.setShare) { try await $0.setShare($1.name(), $1.body) },
        Route(Endpoints.removeShare) { service, call in
            try await service.change(.removeShare(share: call.name()))
            return try await service.shares()
        },
        Route(Endpoints.ownShares) { service, _ in NodeShares(mounts: await service.mounter.mounts()) },
    ]

    /// Keeps the shares mounted until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await mounter.run() }
            for await _ in ticks(every: .seconds(1)) { environment.shareFaults.update(from: await mounter.mounts()) }
        }
    }

    private func shares() async throws(APIError) -> [ShareStatus] {
        let state = try await memberView().state
        guard let records = state.shares, !records.isEmpty else { return [] }
        var replies = await peers.askAll { (peer) async throws(APIError) in try await peer.call(Endpoints.ownShares) }
        replies[node] = .success(NodeShares(mounts: await mounter.mounts()))
        return records.values.map(\.share).sorted { $0.name < $1.name }.map { share in
            var nodes: [String: ShareMount] = [:]
            for member in state.nodes.values {
                if case .success(let reply) = replies[member.name] {
                    nodes[member.name.rawValue] = reply.mounts[share.name.rawValue] ?? ShareMount(.mounting)
                } else {
                    nodes[member.name.rawValue] = ShareMount(.unknown, problem: "The node does not respond.")
                }
            }
            return ShareStatus(share: share, directory: state.directory(on: share), usedBy: state.users(ofShare: share.name), nodes: nodes)
        }
    }

    private func setShare(_ name: ShareName, _ request: ShareRequest) async throws(APIError) -> [ShareStatus] {
        let share = request.share
        guard share.name == name else { throw error(.invalid, "The path names the share \(name), but the request names \(share.name).") }
        let former = try await memberView().state.shares?[name]
        if request.replaces == true {
            guard former != nil else { throw error(.notFound, "Share \(name) does not exist. See: apus share list") }
        } else if let former, former.share != share {
            throw error(.refused, "Share \(name) already exists (\(former.share.source)). Choose another name.")
        }
        var record = ShareRecord(share: share, password: request.password)
        // A stored password is never sent to another server.
        if record.password == nil, let former, former.share.server == share.server, former.share.user == share.user {
            record.password = former.password
        }
        if let problem = record.problem { throw error(.invalid, problem) }
        try await change(.setShare(record: record))
        return try await shares()
    }
}
