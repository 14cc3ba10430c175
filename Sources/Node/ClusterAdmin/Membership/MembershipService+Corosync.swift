import ClusterAPI
import ClusterModel
import Corosync
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext

/// Corosync's files, which may change while a node is away.
///
/// A Corosync that starts with another version of its configuration than the others have ends itself, and one with an old key is not heard
/// at all. So a member that finds no majority asks the others for newer files, over their API, where its certificate proves who it is.
extension MembershipService {
    public func corosyncFiles() async throws(APIError) -> CorosyncFilesReply {
        _ = try requireMember()
        let files = CorosyncFiles()
        do {
            guard case .ours(let configuration) = try files.content(), let key = try files.key() else {
                throw error(.refused, "\(node) has no usable Corosync configuration files.")
            }
            return CorosyncFilesReply(configuration: try configuration.text(), key: Data(key))
        } catch { throw translate(error, while: "Reading the Corosync configuration") }
    }

    /// Takes over what is newer than this node's files.
    ///
    /// The version is enough to go by: it rises with every change of the configuration, and by a leap when quorum is forced.
    ///
    /// - Parameter limit: How long the others have for their answer.
    func fetchCorosyncFiles(_ member: MemberRecord, within limit: Duration = Peers.patience) async {
        let files = CorosyncFiles()
        guard case .ours = try? files.content() else { return }
        let replies = await peers.askAll { (peer) async throws(APIError) in try await peer.waiting(limit).call(Endpoints.corosyncFiles) }
        var newest: (configuration: CorosyncConfiguration, key: [UInt8])?
        for case .success(let reply) in replies.values {
            guard let configuration = try? CorosyncConfiguration(parsing: reply.configuration), configuration.clusterID == member.clusterID,
                configuration.version > newest?.configuration.version ?? 0,
                // An evicted node is not in it, and could not even start Corosync with that; ``askTheOthers(_:)`` learns of it.
                configuration.nodes.contains(where: { $0.name == member.node })
            else { continue }
            newest = (configuration, [UInt8](reply.key))
        }
        do {
            guard let newest, case .ours(let present) = try files.content(), present.version < newest.configuration.version else { return }
            try files.write(newest.configuration, key: newest.key)
            logger.notice(
                "the Corosync configuration changed while this node was offline",
                metadata: ["from": "\(present.version)", "to": "\(newest.configuration.version)"])
            // One that is alone with an old key reads the new one; one that ended itself is started again. With others in its ring the reload
            // is theirs to order.
            if await context.engine.view?.standing.ring.count == 1 { try await CorosyncControl().reload(within: .seconds(1)) }
        } catch { logger.error("failed to update the Corosync configuration", metadata: ["reason": "\(error)"]) }
    }
}
