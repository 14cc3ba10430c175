import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import VMRuntime

/// Gathers the facts for ``SiteStartGate`` and ``SiteConflict`` before the start of a VM that is or was replicated.
struct StartGate: SitePart {
    let runtime: SiteRuntime

    /// Whether the log or the other site's latest claim shows that the VM has failed over.
    func isSuperseded(_ entry: ClusterMachine) -> Bool { facts(of: entry, policy: nil)?.isSuperseded == true }

    /// Why the VM must not start now; nil if it may. A known link outage causes no delay.
    func obstacle(toStarting entry: ClusterMachine) async -> String? {
        guard let id = entry.counterpartSite, entry.siteGeneration != nil, let state = await registry.state else { return nil }
        if let obstacle = state.replicationObstacle(toStarting: entry) { return obstacle }
        let (site, name) = (state.site(id), state.siteName(id))
        let (contact, vm) = (contacts[id], entry.machine.definition.id)
        var isReachable = contact.hasResponded(since: clock.now - .seconds(1))
        // Without working replication, nothing powers off a second copy, so the report must be current.
        let hasReplica = contact.report?.claims[vm]?.role == .replica
        let mayConflict = entry.formerReplication != nil || contact.report != nil && !hasReplica
        if let site, !isReachable || mayConflict, !contact.hasFailed(since: clock.now - .seconds(60)) {
            let needsResponse = mayConflict || facts(of: entry, policy: site.ifUnreachable)?.decision == .wait
            isReachable = await ClaimExchange(runtime: runtime).ask(site.id, within: .seconds(needsResponse ? 3 : 1))
        }
        var facts = facts(of: entry, policy: site?.ifUnreachable)
        facts?.isReachable = isReachable
        switch facts?.decision {
        case .start, nil:
            guard let report = contacts[id].report else { return nil }
            let isConfirmed = facts?.isConfirmed == true
            return SiteConflict.obstacle(toStarting: entry, report: report, isReachable: isReachable, isConfirmed: isConfirmed, in: state)
        case .deny: return "Site \(name) took over \(entry.name) in a failover. See: apus replica list"
        case .wait:
            return "Site \(name) is unreachable and may have taken over \(entry.name). Wait for the site, or check that the VM has not "
                + "failed over and run: apus replica confirm \(entry.name)"
        }
    }

    private func facts(of entry: ClusterMachine, policy: UnreachableSitePolicy?) -> SiteStartGate? {
        guard let local = entry.replication else { return nil }
        let id = entry.machine.definition.id
        let claim = contacts.claim(of: id, at: local.site).flatMap { SiteConflict.defers($0, for: entry) ? nil : $0 }
        var facts = SiteStartGate(local: local, policy: policy, claim: claim)
        if policy != nil {
            let clearance = ClearanceFile(runtime: runtime).current
            (facts.hadContact, facts.isConfirmed) = (clearance.sites.contains(local.site), clearance.vms.contains(id))
        }
        return facts
    }
}
