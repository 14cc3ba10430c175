import ClusterAPI
import ClusterModel
import Foundation
import Membership
import NodeIdentity
import Synchronization

/// Whom this node's API lets in with a certificate of the cluster: those whose certificates the configuration names.
///
/// That the cluster's authority signed one is not enough. Every member has the authority's keys, and one that was evicted can have kept them.
package final class Admission: Sendable {
    private struct List: Sendable {
        var cluster = ""
        /// By serial, what the holder is told.
        var refused: [String: String] = [:]
        /// Fingerprints; nil before anything is known.
        var named: Set<String>?
        /// Whether this node knows the configuration as it is now.
        var isCurrent = false
        var certificates: [String: IssuedCertificate] = [:]
    }
    private let list = Mutex(List())
    private let node: NodeName
    /// ``ClusterFolder/identity``
    private let identity: String

    init(node: NodeName, identity: String) { (self.node, self.identity) = (node, identity) }

    /// Begins with what the node knew last; with nothing for one that has just become a member, or is none.
    func begin(with member: MemberRecord?) {
        list.withLock {
            $0 = List(cluster: member?.cluster.rawValue ?? "", refused: member?.revoked ?? [:], named: member?.admitted.map(Set.init))
        }
    }

    /// Called for each change of the configuration, and of this node's part in it.
    func follow(_ state: ClusterState, isCurrent: Bool) {
        guard let cluster = state.identity?.name.rawValue else { return }
        list.withLock { list in
            list.isCurrent = isCurrent
            // What has not changed since is the same in memory, which is seen at once.
            guard list.named == nil || list.certificates != state.certificates else { return }
            list.certificates = state.certificates
            (list.cluster, list.refused, list.named) = (cluster, Self.refused(state), Set(Self.named(state)))
        }
    }

    /// Why the holder of a certificate of the cluster may call nothing all the same.
    func refusal(of holder: Holder) -> APIError? {
        let list = list.withLock { $0 }
        if let words = list.refused[holder.serial] { return APIError(.evicted, words, node: node) }
        guard let named = list.named, !named.contains(holder.fingerprint), list.isCurrent || !isOfNewestAuthority(holder) else {
            return nil
        }
        return APIError(
            .forbidden,
            "The configuration of cluster \(list.cluster) does not list this certificate of \(holder.role.rawValue) " + "\(holder.name)"
                + (list.isCurrent
                    ? ". On a cluster node, use the current certificate in \(identity). As a user, use an API token. "
                        + "If the node was evicted, add it again."
                    : " in the copy on \(node), which has no quorum and may be out of date. Run the command on \(node) directly."),
            node: node)
    }

    /// A node that was away, or stopped, does not know the newest certificates of the others. It believes in those of the newest authority that it
    /// knows; of an older one somebody may have the keys.
    private func isOfNewestAuthority(_ holder: Holder) -> Bool {
        guard let trust = try? NodeIdentity.trust(in: identity).api else { return false }
        // TLS has seen that the certificate leads to one of these.
        return trust.split(separator: "\n").count { $0.hasPrefix("-----BEGIN ") } == 1 || holder.isIssued(byFirstInPEM: trust)
    }

    package static func refused(_ state: ClusterState) -> [String: String] {
        var refused: [String: String] = [:]
        for certificate in state.certificates.values where certificate.revokedAt != nil {
            let evicted = certificate.node.flatMap { state.evicted[$0] }
            let cluster = state.identity?.name.rawValue ?? ""
            refused[certificate.facts.serial] =
                evicted.map {
                    "\($0.name) was evicted from cluster \(cluster) on \($0.evictedAt.date.formatted(.iso8601)). \($0.reason)"
                } ?? "This certificate of \(certificate.subject) was revoked in cluster \(cluster). Use the current certificate."
        }
        return refused
    }

    /// Fingerprints, in order.
    package static func named(_ state: ClusterState) -> [String] {
        state.certificates.values.filter { $0.revokedAt == nil }.map(\.facts.fingerprint).sorted()
    }
}
