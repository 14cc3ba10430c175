import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import VMRuntime

/// Starts, changes and stops the replication of VMs.
extension ReplicationService {
    static let settingsRoutes: [Route<ReplicationService>] = [
        Route(Endpoints.addReplicas) { try await $0.add($1.body, expecting: $1.revision) },
        Route(Endpoints.removeReplicas) { try await $0.remove($1.body) },
        Route(Endpoints.replicationRules) { service, _ in
            let state = try await service.memberView().state
            return (state.replicationRules ?? []).map { ReplicationRuleStatus($0, in: state) }
        },
    ]

    /// While this node is the leader, starts to replicate the VMs that get the tag of a rule.
    func applyRules() async {
        for await _ in ticks(every: .seconds(2)) {
            if await context.stateToLead()?.machinesAwaitingReplication.isEmpty == false { await submit(batch: .applyRules) }
        }
    }

    /// Proposes a change as the leader. The caller proposes it again in its next round if necessary.
    func submit(batch: ReplicationBatch) async {
        let outcome = await context.submit(.changeReplicas(batch: batch))
        if case .applied = outcome { return }
        logger.warning("failed to change the replication state, will retry", metadata: ["outcome": "\(outcome)"])
    }

    private func add(_ request: AddReplicasRequest, expecting revision: Revision?) async throws(APIError) -> [ReplicaStatus] {
        let options = request.options ?? ReplicationOptions()
        if let problem = options.applied(to: nil).problem { throw error(.invalid, problem) }
        try await requireQuorum(to: "change replication")
        let state = try await memberView().state
        let site = request.site.flatMap { state.sites?.peers[$0] }
        if let name = request.site, site == nil { throw error(.notFound, "There is no paired site \(name). See: apus site list") }
        let selected = try request.selection.resolve(in: state) { vm in
            vm.replication.map { $0.role == .primary && $0.settings.isTemporary != true } ?? !vm.machine.isIncomplete
        }
        let ids = selected.map(\.machine.definition.id)
        let keys: [SettingsKey] =
            request.selection.tag.map { [.replicationRule(tag: $0)] } ?? (request.selection.names ?? []).map { .replication(vm: $0) }
        guard revision == nil || keys.count == 1 else { throw error(.invalid, "With a revision, select one VM or one tag.") }
        let target = site ?? state.replicationRules?.first { $0.tag == request.selection.tag }.flatMap { state.site($0.site) }
        let confirmation = try await checkCopies(of: selected.filter { $0.replication == nil }, at: target)
        try await change(
            [.changeReplicas(batch: .add(vms: ids, tag: request.selection.tag, site: site?.id, options: options))] + confirmation,
            if: keys.flatMap { $0.expecting(revision) })
        let after = try await memberView().state
        return ids.compactMap { after.machine(withID: $0).flatMap { ReplicaStatus($0, in: after) } }
    }

    /// Rejects VMs that the other site has taken over while they were not replicated, or would run without their sender guard.
    ///
    /// - Returns: The command that confirms the other VMs. If the site is unreachable, a later poll confirms them.
    private func checkCopies(of vms: [ClusterMachine], at site: PeerSite?) async throws(APIError) -> [ClusterCommand] {
        let inquiry = vms.map { VMIdentity($0.machine.definition) }
        guard let site, !vms.isEmpty else { return [] }
        let timeout = Duration.seconds(runtime.state.contacts[site.id].failedAt == nil ? 5 : 1)
        guard let report = await ClaimExchange(runtime: runtime).report(of: site.id, about: inquiry, within: timeout) else { return [] }
        let level = runtime.state.contacts.level(of: site.id) ?? ClusterCoding.oldestSupportedLevel
        for vm in vms {
            if let obstacle = site.guardObstacle(toReceiving: vm.machine.definition, at: level) { throw error(.refused, obstacle) }
            if let obstacle = SiteConflict.obstacle(toReplicating: vm, to: site.name, report: report) { throw error(.refused, obstacle) }
        }
        let resumed = vms.filter { $0.formerReplication != nil }.map(\.machine.definition.id).filter { report[$0].copy == nil }
        return resumed.isEmpty ? [] : [.changeReplicas(batch: .confirmResumed(vms: resumed))]
    }

    private func remove(_ request: RemoveReplicasRequest) async throws(APIError) -> [ReplicaStatus] {
        try await requireQuorum(to: "change replication")
        let (state, tag) = (try await memberView().state, request.selection.tag)
        // Both sites can use the same tag. Removing the local rule must not delete the replicas of the other site's VMs.
        let hasRule = state.replicationRules?.contains { $0.tag == tag } == true
        let selected = try request.selection.resolve(in: state) { vm in
            vm.replication.map { hasRule ? $0.role == .primary : $0.role != .test } ?? false
        }
        if let tag, selected.isEmpty, !hasRule {
            throw error(.notFound, "No rule and no replicated VM has the tag \(tag). See: apus replica list")
        }
        for vm in selected { try checkRemoval(of: vm, request, in: state) }
        let statuses = selected.compactMap { ReplicaStatus($0, in: state) }
        try await change(.changeReplicas(batch: .remove(vms: statuses.filter { $0.role != .replica }.map(\.id), tag: tag)))
        if request.force == true {
            try await change(.changeReplicas(batch: .makeIndependent(vms: selected.map(\.machine.definition.id))))
        }
        for vm in selected where request.force == true {
            guard let site = duplicateSite(of: vm, in: state) else { continue }
            try await change(.changeReplicas(batch: .allowDuplicate(vm: vm.machine.definition.id, site: site)))
        }
        for replica in statuses where replica.role == .replica { try await delete(replica, purges: request.purgesReplicas == true) }
        // A VM that another rule covers is still replicated.
        let after = try await memberView().state
        return statuses.filter { $0.role == .replica || after.machines[$0.name]?.replication == nil }
    }

    /// A replica can be the last copy of its VM, so it stays as a deleted VM unless the request purges it.
    private func delete(_ replica: ReplicaStatus, purges: Bool) async throws(APIError) {
        let state = try await memberView().state
        guard state.machines[replica.name]?.replication?.role == .replica else { return }
        try await machines.deleteMachine(replica.name, purges: purges)
        if !purges { try await change(.changeReplicas(batch: .allowReplacement(vms: [replica.id]))) }
    }

    /// The site that owns the identity of a VM that is not replicated.
    private func duplicateSite(of vm: ClusterMachine, in state: ClusterState) -> UUID? {
        guard vm.replication == nil else { return nil }
        let identity = VMIdentity(vm.startDefinition)
        return SiteIdentityCheck.sites(toAskAbout: vm, in: state).map(\.id).first { site in
            runtime.state.contacts[site].report.map { SiteIdentityCheck(of: identity, against: $0).isOwned } ?? false
        }
    }

    private func checkRemoval(of vm: ClusterMachine, _ request: RemoveReplicasRequest, in state: ClusterState) throws(APIError) {
        if vm.replication == nil, request.force == true, vm.formerReplication != nil || duplicateSite(of: vm, in: state) != nil { return }
        guard let replication = vm.replication else { throw error(.refused, "\(vm.name) is not replicated. See: apus replica list") }
        switch replication.role {
        case .test: throw error(.refused, "\(vm.name) is a test copy. End the test with `apus replica test \(vm.name) --stop`.")
        case .replica where request.deletesReplicas != true:
            throw error(.refused, "\(vm.name) is a replica. Confirm that it is deleted with its recovery points (--yes).")
        case .superseded where request.force != true:
            throw error(
                .refused,
                "Site \(state.siteName(replication.site)) took over \(vm.name). Without replication, the VM could run at both sites. "
                    + "Run `apus replica failback \(vm.name)`, or use --force to keep this copy as an independent VM.")
        case .primary, .replica, .superseded: return
        }
    }
}
