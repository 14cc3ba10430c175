import ClusterAPI
import ClusterModel
import Foundation
import Logging
import Membership
import NodeContext
import NodeIdentity
import VMBackup

/// Forming a cluster and changing who belongs to it, as operators ask for it.
extension MembershipService {
    public func membership() async throws(APIError) -> Membership {
        var state = Membership.State.free
        var note =
            "\(node) is not a member of a cluster. Create one with `apus cluster create NAME`, or run `apus node add TOKEN` on a node "
            + "of an existing cluster."
        if let member {
            if let eviction = context.folder.eviction() {
                state = .evicted
                note = eviction.message + " Run `apus cluster destroy --local` on this node to make it a standalone node."
            } else if context.folder.isStopped {
                state = .stopped
                note = "\(node) was stopped by an administrator. Start it with `apus node start \(node)`."
            } else {
                state = .member
                let log = await memberState()
                note =
                    log.phase == .open
                    ? "\(node) is a member of cluster \(member.cluster), which has quorum." : log.note ?? "\(node) has no quorum yet."
            }
        }
        return Membership(node: node, state: state, cluster: member?.cluster.rawValue, clusterID: member?.clusterID, note: note)
    }

    public func makeToken(_ request: TokenRequest) async throws(APIError) -> TokenReply {
        guard (60...86_400).contains(request.lifetimeSeconds) else {
            throw error(.invalid, "The lifetime of a join token must be 60 to 86400 seconds, not \(request.lifetimeSeconds).")
        }
        let secret = try await context.joinHandler.makeSecret(lifetime: .seconds(request.lifetimeSeconds))
        let address = configuration.ownAddress.cluster
        let expires = Date(timeIntervalSince1970: Double(Int(Date().timeIntervalSince1970) + request.lifetimeSeconds))
        do {
            let token = NodeToken(
                node: node.rawValue, address: address, port: UInt16(clamping: configuration.apiPort),
                fingerprint: try context.free.fingerprint, secret: secret, expires: expires)
            return TokenReply(token: try token.text(), node: node, address: address, port: configuration.apiPort, expires: expires)
        } catch { throw translate(error, while: "Creating a join token") }
    }

    /// Further work within a cluster operation. It reports its steps, and returns its result as a sentence.
    typealias Continuation = @Sendable (_ report: @escaping @Sendable (String) async -> Void) async throws -> String

    /// - Parameter next: Runs in the same operation after the cluster was created.
    func createCluster(_ request: CreateClusterRequest, then next: Continuation? = nil) async throws(APIError) -> ClusterChange {
        if let member {
            throw error(
                .refused, "\(node) is already a member of cluster \(member.cluster). Add other nodes with `apus node add TOKEN`.")
        }
        let joinHandler = try context.joinHandler
        let (node, folder, founder) = (node, context.folder, NewCluster(witness: storage))
        // Tokens that are mistyped are told at once; the rest as it happens.
        _ = try ClusterCreation(request, node: node, joinHandler: joinHandler, folder: folder, founder: founder) { _ in }
        let (engine, by) = (context.engine, requester)
        // A single server has no shared disks or links to validate.
        let isSingleServer = request.validation == nil && request.tokens.isEmpty && request.witness == .none
        let note = note(of: request.validation, before: "Cluster \(request.name) was created", isOptional: isSingleServer)
        let restoration: ClusterRestoration? = if let restore = request.restore { try backups.restoration(restore) } else { nil }
        return try await begin(.createCluster, of: request.name.rawValue) { report in
            // Before its witness is made that of the new one.
            if let restoration { await report(try await restoration.former.requireSilence()) }
            let sentence = try await ClusterCreation(
                request, node: node, joinHandler: joinHandler, folder: folder, founder: founder, report: report
            ).run()
            await Self.remember(note, engine, by, report)
            if let next { return try await sentence + "\n" + next(report) }
            guard let restoration else { return sentence }
            do { return try await sentence + "\n" + restoration.run(report) } catch {
                throw APIError(
                    .failed, "\(sentence) The restore from the backup is incomplete: \(error)\nComplete it with: apus cluster restore FILE")
            }
        }
    }

    /// Goes on with a cluster in whose creation this node's service was ended. The engine waits until that is decided.
    func resumeCreation() async {
        guard member != nil, let founding = context.folder.founding() else { return }
        let logger = logger
        logger.notice("resuming cluster creation", metadata: ["cluster": "\(founding.cluster)"])
        do {
            let resumption = try CreationResumption(
                founding, node: node, joinHandler: try context.joinHandler, folder: context.folder, founder: NewCluster(witness: storage))
            _ = try await begin(.createCluster, of: founding.cluster.rawValue) { report in
                do {
                    let sentence = try await resumption.run(report)
                    logger.notice(
                        "cluster creation finished", metadata: ["cluster": "\(founding.cluster)", "how": "\(sentence)"])
                    return sentence
                } catch {
                    logger.error(
                        "cluster creation was rolled back", metadata: ["cluster": "\(founding.cluster)", "reason": "\(error)"])
                    throw error
                }
            }
        } catch { logger.error("failed to resume cluster creation", metadata: ["reason": "\(error)"]) }
    }

    public func followChange(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<ClusterChange, any Error> {
        guard let stream = (jobs[id]?.detail as? StatusFeed<ClusterChange>)?.follow() else {
            throw error(
                .notFound,
                "\(node) has no record of operation \(id). "
                    + "The operation was started on another node, or the node service has restarted since.")
        }
        return stream
    }

    /// The cluster stands whether or not this line can be written.
    static func remember(
        _ note: EventNote, _ engine: MemberRunner, _ requester: String, _ report: @Sendable (String) async -> Void
    ) async {
        do throws(APIError) { try await engine.propose(.noteEvent(note: note), requestedBy: requester) } catch {
            await report("Failed to write to the event log: \(note.sentence) (\(error.message))")
        }
    }
}
