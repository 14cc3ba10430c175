import ClusterAPI
import ClusterModel
import ClusterRules
import Heartbeat
import Logging
import Membership
import NodeContext
import Watchdog

/// Requests this node's ``PeerLease`` through the node-to-node API, which keeps working while Corosync forms a new ring.
struct PeerLeaseRenewal: NodeComponent {
    let environment: NodeEnvironment
    let engine: MemberRunner

    /// Asks all nodes once, if the storage lease is about to expire and the VMs still depend on the outcome of the ring.
    func renewIfNeeded(in state: ClusterState) async {
        let directory = HeartbeatDirectory(runtime: configuration.directories.runtime)
        guard !gate.hasLostQuorum, !gate.isIsolated, directory.hasAssignment, let end = directory.guestLease.end,
            end - BootClock.now < PeerLease.duration
        else { return }
        await withDiscardingTaskGroup { group in
            for member in state.nodes.values where member.presence == .up { group.addTask { await renew(by: member) } }
        }
    }

    private func renew(by member: ClusterNode) async {
        do {
            try await engine.renewLease(by: member.id) { request in
                guard let peer = peers.client(of: member.name, waiting: PeerLease.duration) else {
                    throw error(.unreachable, "The address of \(member.name) is not known yet.")
                }
                _ = try await peer.call(Endpoints.grantPeerLease, body: request)
            }
        } catch { logger.debug("a node did not grant a peer lease", metadata: ["peer": "\(member.name)", "error": "\(error)"]) }
    }
}
