import ClusterAPI
import ClusterModel
import ClusterRules
import Corosync
import Executors

/// Grants and receives ``PeerLease``s.
extension ClusterMember {
    private var votesVersion: UInt64 { voteTables.map(\.version).max() ?? 0 }

    /// - Returns: false if the sender is no longer a member of this ring, or would count the grant with outdated votes.
    func grantLease(_ request: PeerLeaseRequest) -> Bool {
        request.votesVersion >= votesVersion
            && peerLease.grant(to: request.node, ring: standing.ring, in: configuration, at: MonotonicClock().now)
    }

    func renewLease(by node: NodeID, _ send: @Sendable (PeerLeaseRequest) async throws -> Void) async throws {
        let requestedAt = MonotonicClock().now
        if node != settings.node { try await send(PeerLeaseRequest(node: settings.node, votesVersion: votesVersion)) }
        peerLease.renew(by: node, requestedAt: requestedAt)
        publishPeerLease(until: peerLease.end(tables: voteTables))
    }

    /// Holds back this node's messages until the ring is decided and no node outside it has a lease from this node.
    func updateMessageHold() {
        holdsMessages = !standing.isRingDecided || peerLease.blocks(ring: standing.ring, in: configuration, at: MonotonicClock().now)
        group?.assumeIsolated { [holdsMessages] in $0.hold(holdsMessages) }
    }
}
