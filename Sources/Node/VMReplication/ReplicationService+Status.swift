import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Membership
import NodeClient
import NodeContext

/// Collects the lag from the owners of the VMs, and raises and clears the lag warnings.
extension ReplicationService {
    static let statusRoutes: [Route<ReplicationService>] = [
        Route(Endpoints.replicas) { service, _ in try await service.statuses(in: service.memberView().state) },
        Route(Endpoints.ownReplicas) { service, _ in await service.ownStatuses() },
    ]

    /// While this node is the leader, checks the lag of all VMs.
    func monitorLag() async {
        let start = ContinuousClock.now
        var lag = ReplicationLag()
        for await _ in ticks(every: .seconds(5)) {
            guard let state = await context.stateToLead() else {
                lag = ReplicationLag()
                continue
            }
            let late = Set(state.machines.values.filter { $0.replication?.isLate == true }.map(\.machine.definition.id))
            let statuses = await reportedStatuses(in: state)
            for batch in lag.changes(for: statuses, late: late, now: start.duration(to: .now) / .seconds(1)) { await submit(batch: batch) }
        }
    }

    /// The status of the replicated VMs that this node owns. It waits at most two seconds for the volumes.
    package func ownStatuses() async -> [ReplicaStatus] {
        guard let state = await registry.state, let own = registry.nodeID else { return [] }
        let deadline = ContinuousClock.now + .seconds(2)
        let measured = await state.machines.filter { $0.value.owner == own && $0.value.replication != nil }.mapAtOnce {
            await measure($0, in: state, until: deadline)
        }
        return measured.values.compactMap(\.self).sorted { $0.name < $1.name }
    }

    /// The status of all replicated VMs, including whether a site failover could start them.
    package func statuses(in state: ClusterState) async -> [ReplicaStatus] {
        async let reported = reportedStatuses(in: state)
        let forecast = await SiteFailoverForecast(runtime: runtime).statuses(in: state)
        return await reported.map { status in
            var status = status
            status.siteFailover = forecast[status.id]
            return status
        }
    }

    /// The status of all replicated VMs, as their owners report it.
    private func reportedStatuses(in state: ClusterState) async -> [ReplicaStatus] {
        let configured = state.machines.values.compactMap { ReplicaStatus($0, in: state) }.sorted { $0.name < $1.name }
        let replies = await Set(configured.compactMap(\.owner)).mapAtOnce { owner in
            await Result { () async throws(APIError) -> [UUID: ReplicaStatus] in
                let reply = try await ownerClient(owner, in: state)?.waiting(.seconds(3)).call(Endpoints.ownReplicas)
                let statuses = if let reply { reply } else { await ownStatuses() }
                return Dictionary(statuses.map { ($0.id, $0) }) { $1 }
            }
        }
        return configured.map { status in
            var status = status
            switch status.owner.flatMap({ replies[$0] }) {
            case .success(let reply)?: if let measured = reply[status.id], measured.role == status.role { return measured }
            case .failure(let error)?: status.problem = error.message
            case nil: break
            }
            status.health = !status.role.hasLag ? .inactive : state.machines[status.name]?.replication?.isLate == true ? .late : .unknown
            return status
        }
    }

    private func measure(_ vm: ClusterMachine, in state: ClusterState, until deadline: ContinuousClock.Instant) async -> ReplicaStatus? {
        guard var status = ReplicaStatus(vm, in: state), let replication = vm.replication else { return nil }
        var newest: Date?
        switch status.role {
        case .primary:
            status.progress = await runtime.state.sender.progress(of: status.id)
            (newest, status.problem) = (status.progress?.newestPointAt, status.progress?.problem)
        case .replica:
            do {
                let points = try await pointReader.points(of: vm, until: deadline)
                status.pointCount = points.count
                // A pinned point has no data from the current primary. A fast clock at the peer must not hide the lag.
                newest = points.last { !$0.isPinned }.map { min($0.capturedAt, $0.receivedAt) }
            } catch { status.problem = error.message }
        case .superseded, .test: break
        }
        if status.isStale == true { status.problem = "The replica is stale, because site \(status.site) no longer replicates the VM." }
        if state.site(replication.site) == nil { status.problem = "The other site is no longer paired. See: apus site list" }
        status.lagSeconds = newest.map { max(0, Date().timeIntervalSince($0)) }
        status.health = status.health(isLate: replication.isLate == true)
        return status
    }

    /// The client for the node that owns a VM; nil if it is this node.
    func ownerClient(_ owner: NodeName?, in state: ClusterState) throws(APIError) -> NodeClient? {
        guard owner != node else { return nil }
        guard let owner, state.node(named: owner)?.presence == .up, let client = peers.client(of: owner) else {
            throw error(.unreachable, "The node that owns the VM is not available. See: apus cluster status")
        }
        return client
    }
}
