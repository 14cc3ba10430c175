import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import VMRuntime

/// Gathers the facts for ``ReplicaPlacement`` and ``PeerVerdict``.
extension SiteFailover {
    /// What the owners have found out about the recovery points of VMs.
    struct Inspection {
        /// One result for each VM, in the order of the request.
        var results: [SiteFailoverResult]
        /// The VMs without a problem, each with the definition of its recovery point.
        var vms: [ClusterMachine] = []
        var space = FailoverSpace()
    }

    /// The plans of a request, and the placement that they are based on.
    struct Assessment {
        var plans: [SiteFailoverPlan]
        var placement: ReplicaPlacement
        /// The protections that the VMs without a problem lose.
        var losses: [ProtectionLoss]
    }

    func inspect(_ entries: [ClusterMachine], point: String?, commit: Bool? = nil) async -> Inspection {
        var inspection = Inspection(results: await perform(.inspect, on: entries, point: point, commit: commit))
        for (entry, found) in zip(entries, inspection.results) {
            guard found.problem == nil, let details = found.details else { continue }
            var vm = entry
            (vm.machine.definition, vm.planned) = (details.definition, nil)
            inspection.vms.append(vm)
            for (disk, bytes) in details.volumeBytes where bytes > 0 {
                inspection.space.needed[vm.name, default: [:]][DiskID(disk)] = bytes
            }
        }
        if !inspection.vms.isEmpty { inspection.space.free = await SiteFailoverForecast(runtime: runtime).freeVolumeBytes() }
        return inspection
    }

    func assess(_ entries: [ClusterMachine], _ request: SiteFailoverRequest) async throws -> Assessment {
        let state = try await currentState()
        let promotions = entries.filter(request.promotes)
        async let inspected = inspect(promotions, point: request.point, commit: request.commit)
        async let facts = SiteFailoverForecast(runtime: runtime).nodeFacts(in: state)
        let reachable = await entries.compactMap(\.replication?.site).filter { state.site($0) != nil }.mapAtOnce { await isReachable($0) }
        let inspection = await inspected
        let found = Dictionary(zip(promotions.map(\.name), inspection.results)) { $1 }
        let warnings = state.siteFailoverWarnings(about: entries.filter(\.isStandby))
        var plans = entries.map { entry in
            let report = entry.replication.flatMap { reachable[$0.site] == true ? contacts[$0.site].report : nil }
            let verdict = PeerVerdict(for: entry, report: report, force: request.force == true, in: state)
            return plan(for: entry, found[entry.name], verdict, request, in: state)
        }
        let eligible = Set(plans.filter { $0.problem == nil }.map(\.vm))
        let unstarted = entries.filter { !request.promotes($0) && $0.desired == .stopped }
        let vms = (inspection.vms + unstarted).filter { eligible.contains($0.name) }
        let placement = state.replicaPlacement(
            of: vms, facts: await facts, space: inspection.space, leavingStopped: request.stoppedVMs(among: vms))
        let startWarnings = Dictionary(vms.map { ($0.name, state.startWarnings(about: $0, in: placement)) }) { $1 }
        let losses = inspection.vms.flatMap { vm in
            state.machines[vm.name].map { state.losses(failingOver: $0, as: vm.machine.definition) } ?? []
        }
        for index in plans.indices {
            let name = plans[index].vm
            let own = losses.filter { $0.vm == name }
            let unaccepted = Requester.consent.unaccepted(among: own)
            plans[index].warnings? += own.summary + (unaccepted.isEmpty ? [] : ["The failover requires \(unaccepted.acceptanceOption)."])
            plans[index].node = placement.nodes[name]
            plans[index].warnings? += warnings[name, default: []]
            if request.leavesStopped(entries[index]) {
                plans[index].staysStopped = true
            } else {
                plans[index].warnings? += startWarnings[name, default: []]
                if entries[index].replication?.isStopped == true, entries[index].machine.definition.isTemplate != true {
                    plans[index].warnings?.append("\(name) was stopped at its primary site. The failover starts it.")
                }
            }
            guard let problem = placement.problems[name].map({ "\(name) cannot start: \($0)" }) else { continue }
            // A running VM is never powered off in favor of one that cannot start.
            let isRunning = plans[index].primary == .running || entries[index].desired == .running
            let allowsForce = !isRunning && !placement.lackingSpace.contains(name)
            if request.force == true, allowsForce {
                plans[index].warnings?.append(problem)
            } else {
                let override =
                    !allowsForce || !entries[index].isStandby ? "" : " To take the VM over and then change its settings, use --force."
                plans[index].problem = "\(problem) Correct this and repeat the command.\(override)"
            }
        }
        let ready = Set(plans.filter { $0.problem == nil }.map(\.vm))
        return Assessment(plans: plans, placement: placement, losses: losses.filter { $0.vm.map { ready.contains($0) } ?? false })
    }

    /// The plan for a VM before its placement.
    ///
    /// - Parameter found: nil if the VM only needs a start.
    private func plan(
        for entry: ClusterMachine, _ found: SiteFailoverResult?, _ verdict: PeerVerdict, _ request: SiteFailoverRequest,
        in state: ClusterState
    ) -> SiteFailoverPlan {
        let primary: SiteFailoverPlan.Primary =
            switch verdict.primary {
            // This site already owns a promoted VM, and the start gate checks the other site.
            case .running: entry.isStandby ? .running : .stopped
            case .stopped: .stopped
            case .unreachable: .unreachable
            case .unpaired: .unpaired
            }
        let site = entry.replication.map { state.siteName($0.site) } ?? "none"
        var plan = SiteFailoverPlan(found ?? SiteFailoverResult(vm: entry.name), site: site, primary: primary)
        plan.warnings = found?.details?.warnings ?? []
        if entry.isStandby {
            plan.warnings? += verdict.warnings
            plan.problem = verdict.problem ?? plan.problem
            if request.vms.names == nil, let reason = verdict.skipReason {
                plan.problem = [reason, verdict.problem].compactMap(\.self).joined(separator: " ")
                plan.isSkipped = true
            }
        } else if found == nil {
            let start = request.leavesStopped(entry) ? "stays stopped" : "starts with its current disks"
            let action = entry.desired == .running ? "keeps running" : start
            plan.warnings?.append("\(entry.name) has already failed over, and \(action).")
            if request.commit == true, entry.canSwitchPoint {
                plan.warnings?.append("To commit the earlier failover of \(entry.name), run: apus replica commit \(entry.name)")
            }
            if request.point != nil {
                plan.problem =
                    "The failover of \(entry.name) is committed, so its recovery point is final. Repeat the command without --point."
            }
        }
        return plan
    }

    /// A site that is known to be down gets less time, and none for a failover that directly follows its plan.
    private func isReachable(_ site: UUID) async -> Bool {
        let contact = contacts[site]
        if contact.probeFailedAt.map({ clock.now - $0 < .seconds(1) }) == true { return false }
        return await ClaimExchange(runtime: runtime).ask(site, within: .milliseconds(contact.failedAt == nil ? 2_500 : 1_000))
    }
}

extension SiteFailoverRequest {
    /// Whether the failover sets the disks of a selected VM to a recovery point. Otherwise it only starts the VM.
    func promotes(_ entry: ClusterMachine) -> Bool { entry.replication?.role == .replica || entry.acceptsFailover(toPoint: point) }

    /// Whether the failover takes a VM over without starting it. Templates never start, and are reported as such.
    func leavesStopped(_ entry: ClusterMachine) -> Bool {
        !startsStoppedVMs && entry.replication?.isStopped == true && entry.machine.definition.isTemplate != true
    }

    /// The names of the VMs that stay stopped.
    func stoppedVMs(among entries: [ClusterMachine]) -> Set<VMName> { Set(entries.filter(leavesStopped).map(\.name)) }
}
