import ClusterAPI
import ClusterModel
import Foundation
import Logging

/// Checks the link from this node to each peer. A check also announces the node's address and the cluster's key to the peer.
actor LinkMonitor {
    /// The result of the checks of one link.
    struct Status {
        var lastContact: Date?
        var problem: String?
        fileprivate var failures = 0
        fileprivate var isRunning = false
        fileprivate var nextCheck = ContinuousClock.now
        /// The settings of the last check. A change makes the next check due at once.
        fileprivate var site: PeerSite?
        fileprivate var key: String?
    }
    private static let intervalSeconds = 10

    private(set) var links: [UUID: Status] = [:]
    private let connector: SiteConnector
    private let logger: Logger

    init(connector: SiteConnector, logger: Logger) { (self.connector, self.logger) = (connector, logger) }

    /// Returns the peers that are due. The caller must check each of them.
    func takeDue(in state: ClusterState) -> [PeerSite] {
        links = links.filter { state.site($0.key) != nil }
        let key = state.sites?.key?.fingerprint
        var due: [PeerSite] = []
        for site in (state.sites?.peers ?? [:]).values {
            var link = links[site.id] ?? Status()
            guard !link.isRunning, link.nextCheck <= .now || link.site != site || link.key != key else { continue }
            (link.isRunning, link.site, link.key) = (true, site, key)
            links[site.id] = link
            due.append(site)
        }
        return due
    }

    func check(_ site: PeerSite, members: [NodeName]) async {
        var problem: String?
        do { try await connector.call(.announce(members: members), at: site) } catch { problem = error.message }
        guard var link = links[site.id], !Task.isCancelled else { return }
        if let problem, link.problem == nil, link.lastContact != nil {
            logger.warning("a paired site is unreachable", metadata: ["site": "\(site.name)", "reason": "\(problem)"])
        } else if problem == nil, link.problem != nil {
            logger.notice("a paired site is reachable", metadata: ["site": "\(site.name)"])
        }
        if problem == nil { link.lastContact = Date() }
        (link.problem, link.isRunning, link.failures) = (problem, false, problem == nil ? 0 : link.failures + 1)
        link.nextCheck = .now + .seconds(problem == nil ? Self.intervalSeconds : min(link.failures - 1, Self.intervalSeconds))
        links[site.id] = link
    }
}
