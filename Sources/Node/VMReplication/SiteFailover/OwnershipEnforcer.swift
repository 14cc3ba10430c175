import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import VMRuntime

/// Applies the claims of paired sites: it stops superseded guests, and writes the steps of ``SiteOwnership`` to the log.
struct OwnershipEnforcer: SitePart {
    let runtime: SiteRuntime

    /// A node whose guests are paused for this long has had an outage, during which an administrator may have started a failover.
    private static let outageThreshold = Duration.seconds(30)

    /// Runs until it is canceled.
    func run() async {
        var operationalAt = clock.now
        var problems: [VMName: String] = [:]
        var recorded: [UUID: Duration] = [:]
        for await _ in contacts.changes {
            if !gate.hasLostQuorum { operationalAt = clock.now }
            if clock.now - operationalAt > Self.outageThreshold { ClearanceFile(runtime: runtime).update { _ in SiteClearance() } }
            guard let state = await registry.state else { continue }
            let replicated = state.machines.values.filter { $0.replication != nil }
            // Stopping a guest needs no quorum.
            let superseded = replicated.filter(StartGate(runtime: runtime).isSuperseded)
            _ = await superseded.map(\.name).mapAtOnce { await tools.handle(of: $0)?.stopSuperseded() }
            guard gate.mayStart else { continue }
            let reported = problems
            problems = [:]
            for entry in replicated where step(for: entry) != nil && (entry.owner == registry.nodeID || peers.isCoordinator) {
                do {
                    if let obstacle = await handoverObstacle(entry) { throw error(.refused, obstacle) }
                    try await followClaim(to: entry.name)
                } catch {
                    problems[entry.name] = "\(error)"
                    guard problems[entry.name] != reported[entry.name] else { continue }
                    logger.warning("failed to apply the claim of a paired site", metadata: ["vm": "\(entry.name)", "reason": "\(error)"])
                }
            }
            for site in (state.sites?.peers ?? [:]).values {
                let response = contacts[site.id].respondedAt
                guard response != recorded[site.id] else { continue }
                if recordContact(with: site.id, replicated.filter { $0.replication?.site == site.id }) { recorded[site.id] = response }
            }
        }
    }

    /// Makes the change that the other site's latest claim requires, if any.
    func followClaim(to name: VMName) async throws {
        guard let entry = await registry.state?.machines[name], let change = step(for: entry) else { return }
        if case .acquire = change {
            if entry.owner == registry.nodeID, let vm = tools.handle(of: name) { try await completeHandover(vm) }
            return
        }
        if let claim = claim(to: entry), SiteConflict.defers(claim, for: entry) {
            // Only the owner knows whether a guest is still shutting down.
            guard entry.owner == registry.nodeID, let vm = tools.handle(of: name), await vm.process == nil else { return }
        }
        do { try await commit(change, to: entry) } catch {
            // Another node may have made the same change.
            if let current = await registry.state?.machines[name], step(for: current) == change { throw error }
        }
    }

    private func claim(to entry: ClusterMachine) -> SiteClaim? {
        entry.replication.flatMap { contacts.claim(of: entry.machine.definition.id, at: $0.site) }
    }

    private func step(for entry: ClusterMachine) -> ReplicationChange? {
        claim(to: entry).flatMap { SiteConflict.step(for: entry, claim: $0) }
    }

    /// Why a VM that the other site has released must not be acquired; nil if it may be, or was not released.
    private func handoverObstacle(_ entry: ClusterMachine) async -> String? {
        guard case .acquire = step(for: entry), let site = entry.replication?.site else { return nil }
        return await (registry.state ?? ClusterState()).obstacle(toMoveFrom: site)
    }

    /// Takes a VM that the other site has released, after its move was interrupted and its incoming QEMU is gone.
    private func completeHandover(_ vm: isolated some SiteHandle) async throws {
        try await vm.ifFree(for: .step) {
            guard vm.process == nil, !vm.isMigrating, let entry = await vm.logEntry, let change = step(for: entry), case .acquire = change,
                let handover = claim(to: entry)?.handover, await handoverObstacle(entry) == nil
            else { return }
            _ = try await replicas.promote(entry.machine.definition.id, to: handover.point)
            try await commit(change, to: entry)
        }
    }

    /// A response counts as contact only when the log has all its failovers, because other nodes copy the clearance but not the claims.
    private func recordContact(with site: UUID, _ entries: [ClusterMachine]) -> Bool {
        let (contact, startGate) = (contacts[site], StartGate(runtime: runtime))
        guard contact.failedAt == nil, contact.hasResponded(since: clock.now - .seconds(5)),
            !entries.contains(where: { $0.replication?.role == .primary && startGate.isSuperseded($0) })
        else { return false }
        // After a forced failover, the VM must be able to start although the other site keeps running its copy.
        let ids = Set(entries.map(\.machine.definition.id).filter { contact.report?[$0].isRunning != true })
        ClearanceFile(runtime: runtime).update { SiteClearance(sites: $0.sites + [site], vms: $0.vms.filter { !ids.contains($0) }) }
        return true
    }

    /// Writes a change of the VM's role to the log.
    func commit(_ change: ReplicationChange, to entry: ClusterMachine) async throws {
        let id = entry.machine.definition.id
        try await registry.settle(.changeReplication(vm: id, change: change), requestedBy: requester) {
            $0.machine(withID: id)?.replication?.role != entry.replication?.role
        }
    }
}
