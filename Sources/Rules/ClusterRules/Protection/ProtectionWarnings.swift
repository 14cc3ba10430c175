import ClusterModel
import Foundation

/// Previews of the protection that a command would end.
extension ClusterState {
    /// The losses that proposed changes would cause, and the effects of deletions. Unknown objects are ignored.
    public func protectionImpact(of request: ProtectionImpactRequest) -> ProtectionImpact {
        let deleted = Set(request.deletedVMs ?? [])
        let lost = losses(becoming: applying(request))
        let effects = deleted.sorted().compactMap { machines[$0] }.flatMap { deletionWarnings(about: $0, among: deleted) }
        return ProtectionImpact(warnings: lost.summary + effects, losses: lost)
    }

    /// The protections after all changes. The changes are not validated, because they can refer to objects that do not exist yet.
    private func applying(_ request: ProtectionImpactRequest) -> ClusterState {
        var after = self
        for name in request.deletedVMs ?? [] { after.machines[name] = nil }
        var sets = ruleSets ?? [:]
        for set in request.ruleSets ?? [] { sets[set.name] = set }
        for name in request.removedRuleSets ?? [] { sets[name] = nil }
        after.ruleSets = sets
        let (oldTags, newTags) = (firewallTags, after.firewallTags)
        let definitions = Dictionary((request.definitions ?? []).map { ($0.id, $0) }) { _, last in last }
        for vm in machines.values {
            var definition = definitions[vm.machine.definition.id] ?? vm.planned ?? vm.machine.definition
            definition.tags = request.tags?[vm.name.rawValue] ?? definition.tags
            if let nodes = request.evictedNodes { after.machines[vm.name]?.policy?.forget(where: nodes.contains) }
            if definition.name != vm.name { after.renameInBackups(vm.name, to: definition.name) }
            after.machines[vm.name]?.planned = definition.stayingFiltered(after: vm.protectedDefinition, oldTags: oldTags, newTags: newTags)
        }
        for plan in request.plans ?? [] { after.backups?.plans[plan.name] = BackupPlanRecord(plan: plan, since: WallTime(milliseconds: 0)) }
        for name in request.removedPlans ?? [] { after.backups?.plans[name] = nil }
        return after
    }

    private func deletionWarnings(about vm: ClusterMachine, among deleted: Set<VMName>) -> [String] {
        var warnings: [String] = []
        if let replication = vm.replication {
            let site = siteName(replication.site)
            switch replication.role {
            case .primary:
                warnings.append(
                    "Deleting \(vm.name) stops its replication. Site \(site) keeps the replica until you run there: "
                        + "apus replica remove \(vm.name)")
            case .replica: warnings.append("\(vm.name) is a replica. Without it, the VM at site \(site) cannot fail over to this site.")
            case .superseded:
                warnings.append(
                    "\(vm.name) can have writes that site \(site) lacks. That site cannot replicate the VM while this copy can be "
                        + "undeleted. To keep the writes and resume replication, use: apus replica failback \(vm.name)")
            case .test: break
            }
        }
        let dependents = machines(startingAfter: vm.name).filter { !deleted.contains($0) }
        if !dependents.isEmpty {
            warnings.append(
                "Deleting \(vm.name) removes it from the start order of \(Self.list(dependents)). A restore does not add it again.")
        }
        return warnings
    }

    /// The settings that end when a VM moves to another site, other than its protections.
    public func siteMoveWarnings(about vm: ClusterMachine, to site: PeerSite) -> [String] {
        var warnings: [String] = []
        if let policy = vm.policy, !(policy.possibleOwners + policy.preferredOwners).isEmpty {
            warnings.append("The possible and preferred owners of \(vm.name) do not apply at site \(site.name).")
        }
        // The order between two replicated VMs applies again when both are at the same site.
        func isShared(_ name: VMName) -> Bool { machines[name]?.replication?.site == site.id }
        let separated =
            (vm.policy?.startAfter ?? []).filter { !isShared($0) }
            + machines(startingAfter: vm.name).filter { !isShared($0) || !isShared(vm.name) }
        if !separated.isEmpty { warnings.append("The start order between \(vm.name) and \(Self.list(separated)) ends with the move.") }
        return warnings
    }

    /// The protection that each replica lacks after a site failover. Replicas with the same problem share one message.
    public func siteFailoverWarnings(about replicas: [ClusterMachine]) -> [VMName: [String]] {
        let unplanned = Set(replicas.filter { backupPlanNames(including: $0.machine.definition).isEmpty }.map(\.name))
        let backups = "No backup plan of this site includes \(Self.list(unplanned)). After the failover, use `apus backup add PLAN`."
        return replicas.reduce(into: [:]) { warnings, vm in
            guard let site = vm.replication?.site else { return }
            let replication = "After the failover, replication stops until you run `apus replica failback NAME` at site \(siteName(site))."
            warnings[vm.name] = (unplanned.contains(vm.name) ? [backups] : []) + [replication]
        }
    }

    /// The protection that the VMs of another cluster lose when this cluster recovers them.
    ///
    /// - Parameters:
    ///   - backup: The configuration of the other cluster.
    ///   - restoresSites: Whether the recovery restores the pairings and the replication.
    public func recoveryWarnings(about backup: ClusterBackup, restoresSites: Bool) -> [String] {
        var warnings: [String] = []
        let pinned = backup.machines.filter { !missingOwners(of: $0.policy).isEmpty }
        if !pinned.isEmpty {
            warnings.append(Self.ownersWarning(about: pinned.map(\.name), Set(pinned.flatMap { missingOwners(of: $0.policy) })))
        }
        guard !restoresSites else { return warnings }
        let replicated = backup.machines.filter { $0.replication?.role == .primary && machines[$0.name]?.replication == nil }
        if !replicated.isEmpty {
            warnings.append(
                "The replication of \(Self.list(replicated.map(\.name))) is not restored. Make sure that the other site has not taken "
                    + "over, then pair the sites again and use `apus replica add NAME --to SITE`.")
        }
        let tags = Set((backup.replicationRules ?? []).map(\.tag)).subtracting((replicationRules ?? []).map(\.tag))
        if !tags.isEmpty { warnings.append("The replication rules for these tags are not restored: \(Self.list(tags)).") }
        return warnings
    }

    func missingOwnersWarning(about vm: VMName, policy: MachinePolicy) -> String? {
        let missing = missingOwners(of: policy)
        return missing.isEmpty ? nil : Self.ownersWarning(about: [vm], missing)
    }

    private func missingOwners(of policy: MachinePolicy?) -> Set<NodeName> {
        Set(policy.map { $0.possibleOwners + $0.preferredOwners } ?? []).filter { node(named: $0) == nil }
    }

    private static func ownersWarning(about vms: [VMName], _ nodes: Set<NodeName>) -> String {
        "These nodes are not in this cluster, and are removed from the possible and preferred owners of \(list(vms)): \(list(nodes))."
    }

    private func machines(startingAfter name: VMName) -> [VMName] {
        machines.values.filter { $0.policy?.startAfter?.contains(name) == true }.map(\.name)
    }

    private static func list(_ names: some Sequence<some OperatorName>) -> String {
        abbreviatedList(names.map(\.rawValue).sorted(), showing: 20)
    }
}
