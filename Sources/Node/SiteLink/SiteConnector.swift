import ClusterAPI
import ClusterModel
import Foundation
import NodeContext

/// Opens channels to paired sites. It has no state, so you can create one for each use.
package struct SiteConnector: Sendable {
    /// A VM can change its owner while the client follows a redirect.
    private static let maxRedirects = 3
    private let host: SiteHost

    package init(environment: NodeEnvironment) { host = SiteHost(environment) }

    init(host: SiteHost) { self.host = host }

    /// Opens a channel to the site with a cluster ID, runs `body`, and closes the channel.
    ///
    /// - Throws: `unreachable` if the target does not respond or has no quorum, and `forbidden` if the sites are not paired.
    package nonisolated(nonsending) func withChannel<Value>(
        to id: UUID, service: SiteService, target: SiteTarget = .anyNode,
        _ body: nonisolated(nonsending) (SiteChannel) async throws -> Value
    ) async throws -> Value {
        guard let site = await host.state()?.site(id) else {
            throw APIError(.forbidden, "This cluster is no longer paired with the other site. See: apus site list")
        }
        var node: NodeName?
        // For an unknown name, any node can report whether that node exists.
        if case .node(let name) = target, site.nodes[name.rawValue] != nil { node = name }
        for _ in 0...Self.maxRedirects {
            let (channel, reply) = try await open(.open(service: service, target: target), at: site, node: node)
            defer { channel.connection.finish() }
            guard let redirect = reply.redirect else { return try await host.whileTrusted(channel, body) }
            node = redirect
        }
        throw APIError(.unreachable, "The nodes of site \(site.name) report different owners for the VM. Try again.")
    }

    /// Sends a request that needs no channel to any node.
    @discardableResult
    func call(_ purpose: SiteProtocol.Purpose, at site: PeerSite) async throws(APIError) -> SiteProtocol.Reply {
        let (channel, reply) = try await open(purpose, at: site, node: nil)
        channel.connection.close()
        return reply
    }

    /// Returns the fingerprints of a site's key and of that key's predecessors.
    func lineage(of site: PeerSite) async throws(APIError) -> [String] {
        let link = try await SiteDialer(site: site, tls: identity().key.tlsContext()).connect(to: nil)
        link.connection.close()
        return link.connection.lineage
    }

    private func identity() async throws(APIError) -> (cluster: UUID, key: SiteKey) {
        guard let state = await host.state(), let cluster = state.identity?.id, let key = state.sites?.key else {
            throw APIError(
                .unreachable,
                "This cluster has no site key yet. Pair the sites with "
                    + "`apus site add NAME --address ADDRESS --token TOKEN`.")
        }
        return (cluster, key)
    }

    private func open(
        _ purpose: SiteProtocol.Purpose, at site: PeerSite, node: NodeName?
    ) async throws(APIError) -> (SiteChannel, SiteProtocol.Reply) {
        let (cluster, key) = try await identity()
        let link = try await SiteDialer(site: site, tls: key.tlsContext()).connect(to: node)
        do {
            try await link.connection.send(SiteProtocol.Request(cluster: cluster, node: host.node, purpose: purpose))
            let reply = try await link.connection.receive(SiteProtocol.Reply.self, within: SiteProtocol.replyTimeout)
            return (SiteChannel(site: site, remoteNode: link.node, connection: link.connection, remoteLevel: link.level), reply)
        } catch {
            link.connection.close()
            throw error
        }
    }
}
