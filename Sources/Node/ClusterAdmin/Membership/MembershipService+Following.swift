import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext
import NodeHost
import VMRuntime

/// The node follows what the cluster's configuration says about its members.
extension MembershipService {
    /// Called every second.
    func lookAfterMembership() async {
        guard let member else { return }
        guard context.engineRuns else {
            // Its Corosync does not start: perhaps because the cluster goes on without it.
            if context.startProblem != nil, context.folder.eviction() == nil { await askTheOthers(member) }
            return
        }
        if await context.engine.configuration()?.destroyedAt != nil { return await leaveDestroyed(member) }
        await followLinks()
        guard await context.engine.state().phase == .open, let state = await context.engine.configuration() else {
            await askTheOthers(member)
            return
        }
        follow(state)
        await lookAfterWatchdog(state)
        await recordProcessor(state)
        await endForgottenOperations(state)
        await lookAfterKeys(state)
        await tellEndings(state)
        keepHistory(state)
    }

    /// Keeps this node's CPU in the configuration current. The next round repeats a failed attempt.
    private func recordProcessor(_ state: ClusterState) async {
        guard state.hasLevel(ClusterState.safeDefaultsLevel), let own = member.flatMap({ state.nodes[$0.nodeID] }),
            let processor = machines.host.processor, processor != own.processor
        else { return }
        let outcome = await context.engine.submit(.setProcessor(node: own.id, processor: processor), requestedBy: nil).outcome
        if outcome != .applied { logger.info("failed to record the CPU of this node, will retry", metadata: ["reason": "\(outcome)"]) }
    }

    /// Sends requests to other nodes over a network on which Corosync reaches them.
    private func followLinks() async {
        guard let view = await context.engine.view else { return }
        let fallbacks = view.standing.fallbackAddresses(in: view.state)
        do {
            guard try peers.use(fallbacks: fallbacks) else { return }
            let list = fallbacks.sorted { $0.key < $1.key }.map { "\($0.key) at \($0.value)" }.joined(separator: ", ")
            logger.notice("the node-to-node API has changed networks", metadata: ["fallbacks": "\(list.isEmpty ? "none" : list)"])
        } catch { logger.error("the node-to-node API cannot change networks", metadata: ["error": "\(error)"]) }
    }

    private func keepHistory(_ state: ClusterState) {
        do {
            try archive.add(state.history)
            archiveProblem = nil
        } catch {
            // Once, not every second.
            if archiveProblem == nil { logger.warning("failed to archive the event log", metadata: ["reason": "\(error)"]) }
            archiveProblem = "\(error)"
        }
    }

    /// The list of nodes, who of them coordinates, and whose certificates are good.
    func follow(_ state: ClusterState) {
        guard var record = member, let identity = state.identity, identity.id == record.clusterID else { return }
        let nodes = state.nodes.values.sorted { $0.id < $1.id }
        let coordinator = state.coordinator.flatMap { state.nodes[$0]?.name } ?? peers.coordinator
        let addresses = nodes.map(\.address)
        let (revoked, admitted) = (Admission.refused(state), Admission.named(state))
        do {
            if addresses != peers.nodes || coordinator != peers.coordinator {
                try peers.follow(cluster: identity.name.rawValue, nodes: addresses, coordinator: coordinator)
            }
            if record.nodes != addresses || record.revoked != revoked || record.admitted != admitted {
                (record.nodes, record.revoked, record.admitted) = (addresses, revoked, admitted)
                try context.folder.keep(record)
                context.become(record)
            }
        } catch { logger.error("failed to update the node list", metadata: ["reason": "\(error)"]) }
    }

    /// A node that was evicted while it was away, or whose files of Corosync are old, finds no majority. The others know why.
    private func askTheOthers(_ member: MemberRecord) async {
        guard ContinuousClock.now >= nextEvictionQuestion else { return }
        nextEvictionQuestion = .now + .seconds(3)
        let replies = await peers.askAll { (peer) async throws(APIError) in _ = try await peer.membership() }
        for reply in replies.values {
            guard case .failure(let error) = reply, error.code == .evicted else { continue }
            logger.warning("evicted from the cluster", metadata: ["reason": "\(error.message)"])
            do {
                // First what must outlive a crash: it must not come back by itself.
                try context.folder.keep(Eviction(learnedAt: Date(), message: error.message))
                try await engineGate.run { () async throws(APIError) in try await self.stopEngine() }
            } catch { logger.error("failed to stop cluster services after eviction", metadata: ["reason": "\(error)"]) }
            return
        }
        await fetchCorosyncFiles(member)
    }
}
