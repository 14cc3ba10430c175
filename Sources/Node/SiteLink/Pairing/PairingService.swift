import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeIdentity

/// Manages the pairings with other clusters, the site key and the listener.
package struct PairingService: ClusterComponent {
    /// How soon each node follows a change of the pairings.
    static let pollInterval = Duration.milliseconds(500)

    package let environment: NodeEnvironment
    package let context: ClusterContext
    let connector: SiteConnector
    let monitor: LinkMonitor
    private let server: SiteServer

    /// - Parameter handlers: The services that paired sites can use.
    package init(environment: NodeEnvironment, context: ClusterContext, handlers: [SiteService: SiteHandler]) {
        (self.environment, self.context) = (environment, context)
        connector = SiteConnector(environment: environment)
        monitor = LinkMonitor(connector: connector, logger: environment.logger)
        server = SiteServer(host: SiteHost(environment), handlers: handlers, logger: environment.logger) {
            try await context.engine.propose(.changeSites(change: $0), requestedBy: nil)
        }
    }

    /// Runs until the task is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await server.run() }
            var reported: String?
            var checkedAuthority: String?
            for await _ in ticks(every: Self.pollInterval, startsNow: true) {
                guard let view = await registry.view, let sites = view.state.sites else {
                    server.listener.close()
                    continue
                }
                // An outdated member list would make the peer forget nodes.
                for site in view.standing.isCurrent ? await monitor.takeDue(in: view.state) : [] {
                    group.addTask { await monitor.check(site, members: view.state.nodes.values.map(\.name).sorted()) }
                }
                do {
                    if let state = await context.stateToLead(), state.authority?.certificatePEM != checkedAuthority {
                        if try await !renewKeyIfDue(in: state) { checkedAuthority = state.authority?.certificatePEM }
                    }
                    try await updateListener(sites)
                    reported = nil
                } catch {
                    if reported != "\(error)" { logger.error("failed to set up the site link, retrying", metadata: ["reason": "\(error)"]) }
                    reported = "\(error)"
                }
            }
        }
    }

    /// Creates the site key, or replaces it if the cluster has renewed its CA, as it does after each eviction.
    ///
    /// - Returns: Whether a new key was due.
    @discardableResult
    func renewKeyIfDue(in state: ClusterState) async throws -> Bool {
        let (authority, previous) = (try fingerprint(ofFirstInPEM: state.authority?.certificatePEM ?? ""), state.sites?.key)
        guard previous?.authority != authority else { return false }
        let key = try SiteKey(succeeding: previous, authority: authority)
        try await change(.changeSites(change: .setKey(key: key, replacing: previous?.fingerprint)))
        return true
    }

    /// Listens only while a pairing or a valid token exists.
    private func updateListener(_ sites: SiteSettings) async throws(APIError) {
        let now = WallTime(Date())
        guard let key = sites.key, !sites.peers.isEmpty || sites.invitations.contains(where: { $0.expires > now }) else {
            return server.listener.close()
        }
        do { try await server.listener.open(key: key) } catch {
            throw translate(error, while: "Listening on TCP port \(SiteAddress.standardPort)")
        }
    }
}
