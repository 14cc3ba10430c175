import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import VMRuntime

/// Planned downtime of hosts.
extension MembershipService {
    public func shutDownCluster() async throws(APIError) -> ClusterChange { try await shutDownCluster(savesVMs: false) }

    func shutDownCluster(savesVMs: Bool) async throws(APIError) -> ClusterChange {
        let cluster = try requireMember().cluster
        let state = try await openState()
        let (engine, by) = (context.engine, requester)
        return try await begin(
            .shutDownCluster, of: cluster.rawValue, title: savesVMs ? "Saving all VMs of \(cluster)" : nil, isUrgent: true
        ) { report in
            try await self.awaitShutdown(from: state, engine, report) { current in
                for command in ClusterShutdown.commands(in: current, savesVMs: savesVMs) {
                    do { try await engine.propose(command, requestedBy: by) } catch {
                        // A node can fail and an update can end at any time, and several hosts can run this command at once.
                        let latest = await engine.configuration() ?? current
                        if ClusterShutdown.commands(in: latest, savesVMs: savesVMs).contains(command) { throw error }
                    }
                }
            }
        }
    }

    /// Requests the shutdown, and waits while VMs stop or their saves advance.
    private func awaitShutdown(
        from initial: ClusterState, _ engine: MemberRunner, _ report: @Sendable (String) async -> Void,
        request: @Sendable (ClusterState) async throws -> Void
    ) async throws -> String {
        try await request(initial)
        var last = initial.lastEventID
        let timeout = ShutdownOrder.limit + .seconds(300)
        var (running, advancedAt, checkedAt) = ([String: String](), ContinuousClock.now, ContinuousClock.now)
        let isComplete = try await poll(within: nil, every: .milliseconds(200)) { () -> Bool in
            if checkedAt.duration(to: .now) > .seconds(10) {
                // The note of a VM contains the progress of its save.
                let vms = try await machines.machines().filter { $0.processID != nil }
                let current = Dictionary(vms.map { ($0.machine.name.rawValue, $0.note ?? "") }) { first, _ in first }
                checkedAt = .now
                if current != running { (running, advancedAt) = (current, checkedAt) }
                guard checkedAt - advancedAt < timeout else {
                    let names = running.isEmpty ? "" : " These VMs are still running: \(running.keys.sorted().joined(separator: ", "))."
                    throw error(
                        .timeout,
                        "The shutdown made no progress for \(timeout.components.seconds / 60) minutes.\(names) See: apus cluster status")
                }
            }
            guard let state = await engine.configuration() else { return false }
            for event in state.history where event.id > last {
                last = event.id
                if event.kind == .nodePaused || event.kind == .noted { await report(event.sentence) }
            }
            let up = state.nodes.values.filter { $0.presence == .up }
            if let resumed = up.filter({ $0.service == .active }).map(\.name).min() {
                throw APIError(.refused, "\(resumed) was resumed before all VMs had stopped.")
            }
            // A later pause or drain of a node replaces its shutdown.
            guard !ClusterShutdown.isInProgress(in: state) else { return up.allSatisfy { $0.service == .paused } }
            try await request(state)
            return false
        }
        guard isComplete else { throw CancellationError() }
        return "All VMs are stopped. You can power off the hosts. The VMs start again when their nodes rejoin the cluster. "
            + "If the hosts stay on, run for each node: apus node resume NODE"
    }

    /// For the end of this service: when the node was drained because its host goes off, the others go on at once, without finding out by themselves.
    package func leaveWithHost() async {
        guard let own = member?.nodeID, let node = await context.engine.view?.state.nodes[own], node.isRestarting == true,
            node.service == .paused
        else { return }
        if let pending = await pendingNFSWrites() {
            return logger.warning("the other nodes will treat this node as failed", metadata: ["reason": "\(pending)"])
        }
        let hasLeft = await context.engine.takeLeave(isForGood: false, reason: "The host is shutting down.")
        if !hasLeft { logger.warning("the other nodes have no quorum without this node") }
    }

    public func updateCluster(_ request: UpdateClusterRequest) async throws(APIError) -> ClusterUpdateStatus {
        let state = try await openState()
        guard state.update?.isUnderWay != true else { return Self.status(state) }
        if let packages = request.packages, !packages.hasPrefix("/") {
            throw error(
                .refused, "\"\(packages)\" is not an absolute path. Specify a directory that starts with / and exists on every host.")
        }
        // It becomes part of a pattern, and of a file's name.
        if let release = request.release, release.wholeMatch(of: /[a-z]{2,32}/) == nil {
            throw error(.refused, "\"\(release)\" is not a Debian release. Use a code name such as trixie.")
        }
        guard state.nodes.count > 1 || request.release == nil else {
            throw error(.refused, "\(node) is the only node, so its VMs cannot be migrated. Update the host with apt, then reboot it.")
        }
        var chosen: Set<NodeID> = []
        for name in request.nodes ?? state.nodes.values.map(\.name) {
            guard let node = state.node(named: name) else { throw error(.notFound, "There is no node \(name).") }
            chosen.insert(node.id)
        }
        // This one last: whoever watches sees the others.
        let own = state.node(named: node)?.id
        let nodes = chosen.sorted { ($0 == own ? 1 : 0, $0) < ($1 == own ? 1 : 0, $1) }
        var update = ClusterUpdate(
            id: UUID(), nodes: nodes, packages: request.packages, release: request.release,
            isForSome: nodes.count < state.nodes.count, beganAt: WallTime(Date()))
        if request.restartsVMs == true { update.restartsVMs = true }
        try await context.engine.propose(.beginUpdate(update: update), requestedBy: requester)
        return Self.status(try await openState(), since: state.lastEventID)
    }

    public func updateStatus() async throws(APIError) -> ClusterUpdateStatus {
        guard let view = await context.engine.view, view.state.identity != nil else {
            throw error(.unreachable, "The cluster configuration is not available on \(node).")
        }
        let state = view.state
        var status = Self.status(state)
        // A restarted node can have a state from before the update, which clients would take for its successful end.
        guard status.isUnderWay || view.standing.isCurrent else {
            throw error(.unreachable, "\(node) is starting or has no quorum, so the update status is unknown. See: apus cluster status")
        }
        if status.isUnderWay { status.cephProblem = CephRecovery(in: state, readings: environment.backendHealth.readings).obstacle }
        return status
    }

    public func cancelUpdate() async throws(APIError) -> ClusterUpdateStatus {
        let by = requester
        try await context.engine.propose(.endUpdate(problem: ClusterUpdate.cancellation(by: by)), requestedBy: by)
        return Self.status(try await openState())
    }

    private static func status(_ state: ClusterState, since event: UInt64? = nil) -> ClusterUpdateStatus {
        ClusterUpdateStatus(
            nodes: (state.update?.nodes ?? []).compactMap { state.nodes[$0]?.name }, isUnderWay: state.update?.isUnderWay ?? false,
            problem: state.update?.problem, lastEvent: event ?? state.lastEventID)
    }
}
