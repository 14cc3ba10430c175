import ClusterAPI
import ClusterModel
import Corosync
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeIdentity

/// Certificates, and the keys behind them, are renewed before they end, and when somebody else may know them.
extension MembershipService {
    /// When that was looked at, and what for.
    struct KeyWatch {
        var nextLook = ContinuousClock.now
        /// Things change with these.
        var authority: ClusterAuthority?
        var nodes: [NodeID: ClusterNode] = [:]
        var areKeysDue: Bool?

        /// Once a minute, and as soon as something changes.
        mutating func isDue(_ state: ClusterState) -> Bool {
            let isNew = authority != state.authority || areKeysDue != state.areKeysDue || nodes != state.nodes
            guard isNew || ContinuousClock.now >= nextLook else { return false }
            (authority, nodes, areKeysDue) = (state.authority, state.nodes, state.areKeysDue)
            nextLook = .now + .seconds(60)
            return true
        }
    }

    /// How long the others have to hear of a certificate before it is shown to them.
    private static let announcement = Duration.seconds(1)

    /// Called every second.
    func lookAfterKeys(_ state: ClusterState) async {
        guard let member, keyWatch.isDue(state) else { return }
        do {
            if state.coordinator == member.nodeID { try await renewKeys(state) }
            try await renewPapers(state, member)
        } catch {
            keyWatch.nextLook = .now + .seconds(5)
            logger.error("failed to renew keys or certificates, retrying", metadata: ["reason": "\(error)"])
        }
    }

    /// Those of the whole cluster.
    private func renewKeys(_ state: ClusterState) async throws {
        guard let authority = try state.authorityDue(now: Date()) else { return }
        if state.areKeysDue == true {
            // First: what lies on the witness from then on, the new authority's keys among it, is encrypted with a key that follows from this one.
            try await context.engine.propose(.setCorosyncKey(key: .newCorosyncKey()), requestedBy: nil)
        }
        try await context.engine.propose(.renewAuthority(authority: authority), requestedBy: nil)
        keyWatch.nextLook = .now
    }

    /// Those of this node.
    private func renewPapers(_ state: ClusterState, _ member: MemberRecord) async throws {
        let folder = context.folder.identity
        let (group, now) = (machineGroup, Date())
        let papers = NodePapers(node: node, folder: folder)
        switch try papers.step(in: state, addresses: context.settings.addresses.shared.all, now: now) {
        case nil: return
        case .issue(let issued):
            try await context.engine.propose(
                .recordCertificate(
                    certificate: IssuedCertificate(
                        facts: try issued.api.facts, subject: node.rawValue, node: member.nodeID, issuedAt: WallTime(now))),
                requestedBy: nil)
            await pause(for: Self.announcement)
            try issued.writeReplaceable(to: folder, machineGroup: group)
            logger.notice("the node's certificates were renewed", metadata: ["until": "\(issued.api.expires)"])
            keyWatch.nextLook = .now
        case .trust(let api, let streams):
            try NodeIdentity.write(trust: (api, streams), to: folder, machineGroup: group)
            logger.notice("updated the trusted certificate authorities")
            // There may be more to do soon, when the others are ready, too.
            keyWatch.nextLook = .now + .seconds(5)
        }
        try context.shown.showMember(folder: folder, isRenewal: true)
        try peers.renew()
    }
}

extension Secret {
    /// For Corosync's links, base64.
    static func newCorosyncKey() -> Secret { Secret(Data(CorosyncFiles.newKey()).base64EncodedString()) }
}
