import ClusterModel
import Corosync
import Executors
import Logging

/// Corosync's links to the others. Losing one of two costs nothing at once, and everything when the second goes; so it is told.
extension ClusterMember {
    /// knet takes about a second itself until it calls a link down.
    private static let linkInterval = Duration.seconds(1)

    /// With one link there is nothing to tell that the ring does not.
    ///
    /// And Corosync is left alone while rings change: a question that reaches it just then is not taken until the ring is done, and until
    /// then it does not sleep, with real-time priority (decision 0007).
    private var areLinksOfInterest: Bool {
        standing.isRingDecided && hasSeveralLinks
    }

    private var hasSeveralLinks: Bool {
        configuration.hasMigrationLink || configuration.nodes.values.contains { $0.addresses.rings.count > 1 }
    }

    func followLinks() async {
        var nextCheck = ContinuousClock.now
        for await _ in turns(of: .links) where .now >= nextCheck {
            // Turns are not evenly spaced, so one that is slightly early counts.
            nextCheck = .now + Self.linkInterval - BeatSchedule.shortInterval
            if areLinksOfInterest {
                do throws(CorosyncError) {
                    // A node that is not in the ring is lost as a whole, or starting.
                    let others = standing.ring.filter { $0 != settings.node }.map { CorosyncNodeID(rawValue: UInt32($0.rawValue)) }
                    noted(try await control.links(to: others))
                } catch {
                    // Corosync is gone or hangs, which is told elsewhere; nothing is known of its links.
                    noted([])
                }
            } else if !hasSeveralLinks {
                noted([])
            }
        }
    }

    private func noted(_ links: [LinkStatus]) {
        let broken = links.filter { !$0.isConnected }
            .compactMap { link in NodeID(link.node).map { MembershipStanding.BrokenLink(node: $0, link: link.link) } }
            .filter { standing.ring.contains($0.node) }
        guard broken != standing.brokenLinks else { return }
        for link in broken where !standing.brokenLinks.contains(link) {
            logger.warning("a Corosync link is down", metadata: ["to": "\(names(link.node))", "link": "\(link.link)"])
        }
        for link in standing.brokenLinks where !broken.contains(link) && standing.ring.contains(link.node) {
            logger.notice("a Corosync link is up again", metadata: ["to": "\(names(link.node))", "link": "\(link.link)"])
        }
        standing.brokenLinks = broken
        publish()
    }
}
