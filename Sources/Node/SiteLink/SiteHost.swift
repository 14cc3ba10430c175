import ClusterAPI
import ClusterModel
import Executors
import Membership
import NodeContext

/// The local node and its copy of the cluster configuration.
struct SiteHost: Sendable {
    let node: NodeName
    /// Returns the last known configuration.
    let state: @Sendable () async -> ClusterState?
    /// Returns whether the node has quorum and an up-to-date configuration.
    let isCurrent: @Sendable () async -> Bool

    /// Runs `body`, and closes the connection if the pairing is removed or the peer's key is replaced in the meantime.
    nonisolated(nonsending) func whileTrusted<Value>(
        _ channel: SiteChannel, _ body: nonisolated(nonsending) (SiteChannel) async throws -> Value
    ) async throws -> Value {
        async let _ = closeWhenUntrusted(channel)
        return try await body(channel)
    }

    private func closeWhenUntrusted(_ channel: SiteChannel) async {
        for await _ in ticks(every: .milliseconds(500)) {
            guard let state = await state() else { continue }
            guard let site = state.site(channel.site.id) else {
                return channel.connection.close(APIError(.forbidden, "The pairing with site \(channel.site.name) was removed."))
            }
            guard channel.connection.lineage.contains(site.fingerprint) else {
                return channel.connection.close(APIError(.unreachable, "Site \(site.name) has renewed its key. Try again."))
            }
        }
    }
}

extension SiteHost {
    init(_ environment: NodeEnvironment) {
        self.init(
            node: environment.configuration.node, state: { await environment.registry.view?.state },
            isCurrent: { await environment.registry.view?.standing.isCurrent == true })
    }
}
