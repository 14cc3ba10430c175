import ClusterModel
public import Foundation

/// Keeps a VM from running at both sites after its replication was interrupted (decision 0057).
///
/// Either copy can have the current data, so these rules reject requests and never power off a guest.
public enum SiteConflict {
    /// Why a VM must not start; nil if it may.
    ///
    /// - Parameters:
    ///   - report: The other site's latest report.
    ///   - isReachable: Whether the report is current.
    ///   - isConfirmed: Whether an administrator has confirmed this site's ownership, as a failover does.
    public static func obstacle(
        toStarting vm: ClusterMachine, report: OwnershipReport, isReachable: Bool, isConfirmed: Bool, in state: ClusterState
    ) -> String? {
        guard let site = vm.counterpartSite.flatMap({ state.site($0) })?.name, let generation = vm.siteGeneration else { return nil }
        let peer = report[vm.machine.definition.id]
        let override = "To allow both to run, use: apus replica remove \(vm.name) --force"
        if let other = peer.copy?.generation, other > generation {
            return "Site \(site) took over \(vm.name) in a failover. \(choice(for: vm, at: site)) \(override)"
        }
        // The copy with the higher generation still restarts after a crash or a node failure.
        let keepsRunning = (isConfirmed || vm.desired == .running) && peer.copy?.generation != generation
        guard isReachable, !keepsRunning else { return nil }
        if let copy = peer.copy, copy.isRunning, copy.generation != nil {
            return "Site \(site) runs \(vm.name). Stop it there first. \(override)"
        }
        guard let duplicate = peer.duplicate, duplicate.isRunning, duplicate.sharesMACAddress else { return nil }
        return "Site \(site) runs another VM with the MAC address of \(vm.name). Stop that VM, or change one of the addresses. \(override)"
    }

    /// Why the replication of a VM to a site must not begin; nil if it may.
    public static func obstacle(toReplicating vm: ClusterMachine, to site: SiteName, report: OwnershipReport) -> String? {
        guard vm.replication == nil, vm.desired == .running, report[vm.machine.definition.id].copy != nil else { return nil }
        return "\(vm.name) runs at this site, and site \(site) has a copy that is not a replica. \(choice(for: vm, at: site))"
    }

    /// Whether a claim that supersedes the VM must wait until an administrator has stopped it.
    public static func defers(_ claim: SiteClaim, for vm: ClusterMachine) -> Bool {
        vm.replication?.role == .primary && claim.role == .primary && (vm.mayHaveDiverged || claim.isResumed)
    }

    /// The change that a claim requires in the local log; nil for none.
    public static func step(for vm: ClusterMachine, claim: SiteClaim) -> ReplicationChange? {
        let isStopped = vm.desired == .stopped && vm.savedState == nil
        guard let local = vm.replication, isStopped || !defers(claim, for: vm) else { return nil }
        return SiteOwnership.step(local: local, remote: claim)
    }

    /// The changes that record which replicas are stale, and which primaries have resumed replication without a conflict.
    ///
    /// - Parameter state: The configuration from before the report was requested. An older report would lack new replicas.
    public static func updates(from report: OwnershipReport, of site: UUID, in state: ClusterState) -> [ReplicationBatch] {
        let vms = state.machines.values.filter { $0.replication?.site == site && $0.replication?.settings.isTemporary != true }
        func batch(_ make: ([UUID]) -> ReplicationBatch, where matches: (ClusterMachine) -> Bool) -> [ReplicationBatch] {
            let ids = vms.filter(matches).map(\.machine.definition.id).sorted()
            return ids.isEmpty ? [] : [make(ids)]
        }
        let marks = [true, false].flatMap { isStale in
            batch(
                { .setStale(vms: $0, isStale: isStale) },
                where: { $0.isStaleReplica(given: report) == isStale && $0.isStaleReplica(given: nil) != isStale })
        }
        return marks
            + batch({ .confirmResumed(vms: $0) }, where: { $0.formerReplication != nil && report[$0.machine.definition.id].copy == nil })
    }

    private static func choice(for vm: ClusterMachine, at site: SiteName) -> String {
        "Decide which copy to keep. Stop the other one, here or at site \(site), and remove it with `apus vm delete NAME`."
    }
}
