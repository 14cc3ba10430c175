import ClusterAPI
import ClusterModel
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext
import SiteLink

/// Lists, creates and deletes the recovery points of one VM.
extension ReplicationService {
    static let pointRoutes: [Route<ReplicationService>] = [
        Route(Endpoints.recoveryPoints) { try await $0.points(of: $1.name()) },
        Route(Endpoints.deleteRecoveryPoint) { try await $0.deletePoint($1.uuid("point"), of: $1.name()) },
        Route(Endpoints.syncReplica) { try await $0.sync($1.name(), freezes: false) },
        Route(Endpoints.syncConsistentReplica) { try await $0.sync($1.name(), freezes: true) },
    ]

    /// The request of ``SiteService/recoveryPoints``. The reply is the list of points, oldest first.
    private struct PointQuery: Codable {
        var vm: UUID
    }

    /// Sends a peer the recovery points of one of its own replicas.
    package func servePoints(_ channel: SiteChannel) async throws {
        let query = try await channel.receive(PointQuery.self, within: .seconds(10))
        guard let vm = await registry.state?.machine(withID: query.vm), vm.replication?.site == channel.site.id,
            vm.replication?.role == .replica
        else { throw APIError(.notFound, "The site has no replica of this VM.") }
        try await channel.send(pointReader.points(of: vm, until: .now + .seconds(15)))
    }

    /// The points at the other site if the VM is a primary, and then those at this site.
    private func points(of name: VMName) async throws -> [RecoveryPoint] {
        let state = try await memberView().state
        var local: [RecoveryPoint] = []
        if let vm = state.machines[name], vm.machine.hasJournal {
            if let owner = try ownerClient(state.nodes[vm.owner]?.name, in: state) {
                return try await owner.call(Endpoints.recoveryPoints, name)
            }
            local = try await pointReader.points(of: vm, until: .now + .seconds(30)).reversed()
            if !local.isEmpty, vm.replication?.role != .primary { return local }
        }
        let (vm, replication) = try replicated(name, in: state)
        switch replication.role {
        case .primary:
            do {
                let known = Set(local.map(\.id))
                return try await peerPoints(of: vm, at: replication.site).reversed().filter { !known.contains($0.id) } + local
            } catch  where !local.isEmpty {
                // After a disaster, the local points must be available without the other site.
                logger.info("listing only the local recovery points", metadata: ["vm": "\(name)", "reason": "\(error)"])
                return local
            }
        case .replica: return local
        case .superseded, .test:
            throw error(.refused, "\(name) has the role \(replication.role.rawValue), and no recovery points. See: apus replica list")
        }
    }

    private func peerPoints(of vm: ClusterMachine, at site: UUID) async throws -> [RecoveryPoint] {
        let id = vm.machine.definition.id
        do {
            let connector = SiteConnector(environment: environment)
            return try await connector.withChannel(to: site, service: .recoveryPoints, target: .owner(of: id)) { channel in
                try await channel.send(PointQuery(vm: id))
                let points = try await channel.receive([RecoveryPoint].self, within: .seconds(20))
                let plausible = Date(timeIntervalSince1970: 0)...Date.distantFuture
                guard points.count <= 4_096, points.allSatisfy({ plausible ~= $0.capturedAt && plausible ~= $0.receivedAt }) else {
                    throw error(.failed, "Site \(channel.site.name) sent invalid recovery points. List them at that site.")
                }
                return points
            }
        } catch let error as APIError where error.code == .notFound {
            guard await registry.state?.site(site) != nil else { throw error }
            // The first cycle creates the replica.
            return []
        }
    }

    private func deletePoint(_ id: UUID, of name: VMName) async throws {
        try await requireQuorum(to: "delete a recovery point")
        let state = try await memberView().state
        guard let vm = state.machines[name] else { throw error(.notFound, "There is no VM \(name). See: apus vm list") }
        if let owner = try ownerClient(state.nodes[vm.owner]?.name, in: state) {
            try await owner.call(Endpoints.deleteRecoveryPoint, name, id)
            return
        }
        let point = try await pointReader.points(of: vm, until: .now + .seconds(30)).first { $0.id == id }
        guard point != nil || vm.replication?.role != .primary else {
            throw error(
                .refused, "This site does not store that recovery point of \(name). Delete the recovery point at the site that stores it.")
        }
        guard point?.isPinned == true else {
            throw error(.refused, "\(name) has no pinned recovery point with this ID. Points that are not pinned expire automatically.")
        }
        try await ReplicaStorage(runtime: runtime).deletePoint(vm.machine.definition.id, id)
    }

    private func sync(_ name: VMName, freezes: Bool) async throws -> ReplicaSyncResult {
        try await requireQuorum(to: "replicate a VM")
        let state = try await memberView().state
        let (vm, replication) = try replicated(name, in: state)
        guard replication.role == .primary else {
            throw error(.refused, "\(name) is a copy of a VM at site \(state.siteName(replication.site)). Run this command at that site.")
        }
        if let owner = try ownerClient(state.nodes[vm.owner]?.name, in: state) {
            return try await owner.call(freezes ? Endpoints.syncConsistentReplica : Endpoints.syncReplica, name)
        }
        let cycle = try await runtime.state.sender.replicateNow(vm.machine.definition.id, freezes: freezes)
        return ReplicaSyncResult(
            point: cycle.point, capturedAt: cycle.capturedAt, changedBytes: cycle.changedBytes, sentBytes: cycle.sentBytes)
    }

    private func replicated(_ name: VMName, in state: ClusterState) throws(APIError) -> (ClusterMachine, ReplicationState) {
        guard let vm = state.machines[name] else { throw error(.notFound, "There is no VM \(name). See: apus vm list") }
        guard let replication = vm.replication else {
            throw error(.refused, "\(name) is not replicated. Start with: apus replica add \(name) --to SITE")
        }
        return (vm, replication)
    }
}
