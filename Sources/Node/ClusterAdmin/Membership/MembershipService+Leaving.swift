import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext
import NodeStorage
import VMRuntime

/// Members that are stopped and started, and nodes that leave.
extension MembershipService: MemberOperations {
    public func changeMembership(_ order: MemberOrder) async throws(APIError) {
        try await engineGate.run { () async throws(APIError) in try await self.carryOut(order) }
    }

    /// At the gate.
    private func carryOut(_ order: MemberOrder) async throws(APIError) {
        guard let member, member.clusterID == order.clusterID else {
            // Repeating an order whose answer was lost does no harm.
            if order.action == .leave, member == nil { return }
            throw error(.refused, "\(node) is not a member of that cluster.")
        }
        switch order.action {
        case .start:
            do { try context.folder.setStopped(false) } catch { throw translate(error, while: "Starting cluster services") }
            try await startEngine(member)
        case .stop:
            try await endMachines(force: order.force, to: "stop")
            let pending = await pendingNFSWrites()
            if let pending, !order.force {
                throw error(
                    .refused,
                    "\(pending) With --force, the node stops anyway and counts as failed, so its watchdog or BMC resets or powers off the host."
                )
            }
            // Before it stops: a crash in between must not let it come back by itself.
            do { try context.folder.setStopped(true) } catch { throw translate(error, while: "Stopping cluster services") }
            if pending == nil, await !context.engine.takeLeave(isForGood: false, reason: "The node was stopped by an administrator."),
                !order.force
            {
                do { try context.folder.setStopped(false) } catch { throw translate(error, while: "Keeping cluster services enabled") }
                throw error(.refused, "\(cannotGo) With --force, the node stops anyway, and no VM can start or fail over.")
            }
            try await stopEngine()
        case .leave:
            try await endMachines(force: order.force, to: "leave its cluster")
            if let pending = await pendingNFSWrites() { throw error(.refused, pending) }
            guard await context.engine.takeLeave(isForGood: true, reason: "The node is leaving the cluster.") else {
                throw error(.refused, cannotGo)
            }
            try await leave()
        }
    }

    /// Why this node must not report that it has stopped; nil if it may. The cluster does not fence a stopped node.
    func pendingNFSWrites() async -> String? {
        let files = await storage.unsettledNFSFiles()
        guard !files.isEmpty else { return nil }
        return "\(node) may have pending writes to \(abbreviatedList(files)), because the NFS server does not respond. "
            + "Restore the connection, or power off the host."
    }

    private var cannotGo: String {
        "\(node) remains in the cluster because the other nodes would lose quorum without its vote. "
            + "For details, run `apus cluster quorum`."
    }

    /// Makes this node a free one. It runs no machines.
    private func leave() async throws(APIError) {
        try await endMembership()
        do { try context.folder.remove() } catch { throw translate(error, while: "Removing the cluster directory") }
    }

    private func endMachines(force: Bool, to doing: String) async throws(APIError) {
        let running = await machines.running
        guard force else {
            guard running.isEmpty else {
                let names = running.map(\.rawValue).joined(separator: ", ")
                throw error(.refused, "\(node) cannot \(doing) while it has running VMs: \(names). Migrate or stop them first.")
            }
            return
        }
        for machine in running { _ = try await machines.stopMachine(machine, force: true) }
    }
}

extension MembershipService {
    public func stopNode(_ target: NodeName, _ request: ForceRequest) async throws(APIError) -> ClusterChange {
        try await order(.stop, .stopNode, target, force: request.force, "\(target) is stopped and remains a cluster member.")
    }

    public func startNode(_ target: NodeName) async throws(APIError) -> ClusterChange {
        try await order(.start, .startNode, target, force: false, "\(target) was started.")
    }

    private func order(
        _ action: MemberOrder.Action, _ kind: ClusterChange.Kind, _ target: NodeName, force: Bool, _ done: String
    ) async throws(APIError) -> ClusterChange {
        let member = try requireMember()
        let operations = try operations(of: target)
        return try await begin(kind, of: target.rawValue, goal: .presence(name: target, presence: action == .stop ? .stopped : .up)) { _ in
            try await operations.changeMembership(MemberOrder(action: action, clusterID: member.clusterID, force: force))
            return done
        }
    }

    /// This node itself, or the way to another.
    func operations(of target: NodeName) throws(APIError) -> any MemberOperations {
        target == node ? self : try client(of: target, waiting: .seconds(120))
    }

    /// Machines of a node that have a process; a node that is off is not waited for.
    private func runningMachines(of target: NodeName) async throws(APIError) -> [VMStatus] {
        let peer: any MachineOperations = target == node ? machines : try client(of: target, waiting: .seconds(5))
        return try await peer.ownMachines().filter { $0.processID != nil }
    }

    private func client(of target: NodeName, waiting deadline: Duration) throws(APIError) -> NodeClient {
        if let client = peers.client(of: target, waiting: deadline) { return client }
        let known = peers.nodes.map(\.name.rawValue).joined(separator: ", ")
        throw error(.notFound, "There is no node \(target) in the cluster. Available nodes: \(known).")
    }

    // MARK: The end of the cluster

    public func destroyCluster(_ request: DestroyClusterRequest) async throws(APIError) -> ClusterChange {
        let member = try requireMember()
        if let name = request.name, name != member.cluster {
            throw error(.refused, "\(node) is a member of cluster \(member.cluster), not of \(name). Nothing was changed.")
        }
        // The cluster of an evicted node still has the key.
        if request.deletesBackupKey != true, context.folder.eviction() == nil, !request.localOnly || request.force,
            let obstacle = await context.engine.configuration()?.backupKeyObstacleToDestruction
        {
            throw error(.refused, obstacle)
        }
        return request.localOnly ? try await destroyHere(member, force: request.force) : try await destroyAll(member, request)
    }

    private func destroyHere(_ member: MemberRecord, force: Bool) async throws(APIError) -> ClusterChange {
        guard force || context.folder.eviction() != nil else {
            throw error(
                .refused,
                "\(node) is a member of cluster \(member.cluster), which still expects it. Evict it from another node: "
                    + "apus node evict \(node). If that cluster no longer exists or was never fully created, use --force.")
        }
        return try await begin(.destroyCluster, of: member.cluster.rawValue) { _ in
            try await self.changeMembership(MemberOrder(action: .leave, clusterID: member.clusterID, force: false))
            return "\(member.node) is now a standalone node."
        }
    }

    private func destroyAll(_ member: MemberRecord, _ request: DestroyClusterRequest) async throws(APIError) -> ClusterChange {
        guard request.name != nil else {
            throw error(.invalid, "To destroy the entire cluster, specify its name: apus cluster destroy \(member.cluster)")
        }
        guard let state = await context.engine.configuration() else {
            throw error(
                .refused,
                "The configuration of cluster \(member.cluster) is not available on \(node). "
                    + "Use another node, or make each node standalone with --local."
            )
        }
        let others = state.nodes.values.map(\.name).filter { $0 != node }.sorted()
        let (engine, storage, by) = (context.engine, self.storage, requester)
        return try await begin(.destroyCluster, of: member.cluster.rawValue) { report in
            var silent: [NodeName] = []
            for name in [member.node] + others {
                let machines: [VMStatus]
                do throws(APIError) { machines = try await self.runningMachines(of: name) } catch {
                    guard [.unreachable, .timeout].contains(error.code) else { throw error }
                    guard request.force else {
                        throw APIError(
                            .refused,
                            "\(error.message) Start \(name) first. If it cannot start, make sure that it is powered off, then use --force. "
                                + "Nothing was changed.")
                    }
                    silent.append(name)
                    continue
                }
                guard machines.isEmpty else {
                    let names = machines.map(\.machine.name.rawValue).sorted().joined(separator: ", ")
                    throw APIError(.refused, "\(name) has running VMs: \(names). Stop them first. Nothing was changed.")
                }
            }
            try await engine.propose(.destroyCluster(reason: ""), requestedBy: by)
            await report("cluster marked as destroyed in the configuration")
            // A node that did not respond may still run VMs, so its volumes stay with this cluster.
            let unreleased = silent.isEmpty ? await self.releaseVolumes(of: state) : []
            let order = MemberOrder(action: .leave, clusterID: member.clusterID, force: false)
            var left = silent.map {
                "\($0) did not respond. If the node is up, it leaves the cluster automatically. "
                    + "If it is powered off, run `apus cluster destroy --local --force` on it after it starts."
            }
            left += await withTaskGroup(of: String?.self) { group in
                for name in others where !silent.contains(name) {
                    group.addTask {
                        do throws(APIError) {
                            try await self.operations(of: name).changeMembership(order)
                            await report("\(name): left the cluster")
                            return nil
                        } catch {
                            return
                                "\(name) did not confirm that it left (\(error.message)). The node leaves automatically when it "
                                + "detects that the cluster was destroyed. If `apus cluster status` on that node still shows the "
                                + "cluster, run `apus cluster destroy --local --force` there."
                        }
                    }
                }
                return await group.reduce(into: []) { left, sentence in sentence.map { left.append($0) } }
            }
            // Whoever was not told by us learns it from the log, as long as somebody is there to tell what is committed.
            if !left.isEmpty { try await Task.sleep(for: Self.lastWords) }
            try await self.changeMembership(order)
            await report("\(member.node): left the cluster")
            let witness = state.witness.witness
            if witness != .none {
                do throws(APIError) {
                    try await storage.clear(witness, cluster: member.clusterID)
                    await report("the \(witness) was cleared")
                } catch { left.append("The \(witness) was not cleared: \(error.message)") }
            }
            return (["Cluster \(member.cluster) was destroyed."] + left + unreleased).joined(separator: "\n")
        }
    }

    /// Marks the volumes of a destroyed cluster as released. Their data remains, for a restore of the configuration.
    ///
    /// - Returns: A sentence for each volume that was not released.
    private func releaseVolumes(of state: ClusterState) async -> [String] {
        guard let cluster = state.identity else { return [] }
        let results = await Array(state.volumes.keys).mapAtOnce { [storage] disk in
            await Result { () async throws in try await storage.releaseVolume(disk, of: cluster, isListed: true) }
        }
        return results.sorted { $0.key < $1.key }.compactMap { disk, result in
            guard case .failure(let error) = result else { return nil }
            return "The volume \(state.volumes[disk] ?? disk.rawValue) was not released: \(error) "
                + "To reuse it, run: apus disk take-over \(disk) --from \(cluster.name)"
        }
    }

    /// How long a node that destroys its cluster stays in it for those who did not answer.
    private static let lastWords = Duration.seconds(2)
    /// How long a member waits for the order to leave a destroyed cluster. Whoever destroys it could no longer tell a node that is free
    /// already from one that was never told.
    private static let orderIsDue = Duration.seconds(10)

    /// Leaves a cluster that was destroyed without this node being told: whoever did it was cut off, or ended in the middle.
    func leaveDestroyed(_ member: MemberRecord) async {
        // The one who destroys it stays until the others have left.
        if runningChanges.contains(where: { $0.kind == .destroyCluster }) { return }
        let since = destroyedSince ?? .now
        destroyedSince = since
        guard ContinuousClock.now - since >= Self.orderIsDue else { return }
        logger.notice("leaving the cluster because it was destroyed", metadata: ["cluster": "\(member.cluster)"])
        do throws(APIError) { try await changeMembership(MemberOrder(action: .leave, clusterID: member.clusterID, force: false)) } catch {
            logger.error("failed to leave the destroyed cluster, retrying", metadata: ["reason": "\(error)"])
            destroyedSince = .now
        }
    }
}
