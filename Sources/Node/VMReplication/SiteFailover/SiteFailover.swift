import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import NodeClient
import NodeContext
import VMRuntime

/// Coordinates disaster failovers, failbacks and test failovers. The owner of each VM performs the ``FailoverSteps``.
struct SiteFailover: SitePart {
    let service: MachineService
    let runtime: SiteRuntime

    /// The number of VMs that one request works on at a time.
    static let concurrency = 8

    /// A failover or test checks for cancellation only between VMs, so that no VM is left promoted but not started.
    static let routes: [Route<SiteFailover>] = [
        Route(Endpoints.planSiteFailover) { try await $0.plan($0.select($1.body, role: .replica), $1.body) },
        Route(Endpoints.failOverReplicas) { site, call in try await toItsEnd { try await site.failOver(call.body) } },
        Route(Endpoints.failBackReplicas) { site, call in try await toItsEnd { try await site.failBack(call.body) } },
        Route(Endpoints.confirmReplicas) { try await $0.perform(.confirm, on: $0.select($1.body, role: .primary)) },
        Route(Endpoints.startTestFailover) { site, call in try await toItsEnd { try await site.startTest(call.body) } },
        Route(Endpoints.stopTestFailover) { try await $0.stopTest($1.body) },
        Route(Endpoints.siteFailoverStep) { site, call in
            try await toItsEnd { try await FailoverSteps(service: site.service, runtime: site.runtime).perform(call.body) }
        },
        Route(Endpoints.siteClearance) { site, _ in ClearanceFile(runtime: site.runtime).current },
    ]

    // MARK: Disaster failover

    private func plan(_ entries: [ClusterMachine], _ request: SiteFailoverRequest) async throws -> [SiteFailoverPlan] {
        let state = try await currentState()
        async let inspected = perform(.inspect, on: entries, point: request.point)
        let reachable = await entries.compactMap(\.replication?.site).filter { state.site($0) != nil }.mapAtOnce { await isReachable($0) }
        let warnings = state.siteFailoverWarnings(about: entries)
        return await zip(entries, inspected).compactMap { entry, found in
            guard let site = entry.replication?.site else { return nil }
            let primary: SiteFailoverPlan.Primary =
                switch reachable[site] {
                case nil: .unpaired
                case false?: .unreachable
                case true?: contacts[site].running.contains(entry.machine.definition.id) ? .running : .stopped
                }
            var plan = SiteFailoverPlan(found, site: state.siteName(site), primary: primary)
            plan.warnings = warnings[entry.name]
            if primary == .running, contacts[site].claims[entry.machine.definition.id] == nil {
                let conflict = "Site \(plan.site) has deleted \(entry.name) and runs another VM with its name or MAC address."
                plan.warnings?.append("\(conflict) A failover does not power that VM off.")
                if request.force != true {
                    plan.problem = "\(conflict) Delete the replica with `apus replica remove \(entry.name)`, or use --force."
                }
            } else if primary == .running, request.force != true, plan.problem == nil {
                plan.problem =
                    "Site \(plan.site) responds and runs \(entry.name). To move the VM without data loss, run `apus vm migrate` there. "
                    + "To fail over anyway, use --force."
            }
            return plan
        }
    }

    /// A site that is known to be down gets less time, and none for a failover that directly follows its plan.
    private func isReachable(_ site: UUID) async -> Bool {
        let contact = contacts[site]
        if contact.probeFailedAt.map({ clock.now - $0 < .seconds(1) }) == true { return false }
        return await ClaimExchange(runtime: runtime).ask(site, within: .milliseconds(contact.failedAt == nil ? 2_500 : 1_000))
    }

    private func failOver(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        let entries = try await select(request, role: .replica)
        jobs.declare(.failover(vms: entries.map(\.name)))
        let plans = try await plan(entries, request)
        // A site that runs one of the VMs has had no disaster, so none of them fails over.
        if request.force != true, let problem = plans.first(where: { $0.primary == .running })?.problem { throw error(.refused, problem) }
        let ready = zip(entries, plans).filter { $1.problem == nil }
        let promoted = await performUnlessCanceled(.promote, on: ready.map(\.0), point: request.point)
        let state = try await currentState(with: promoted, in: .primary)
        let reachable = ready.filter { [.running, .stopped].contains($1.primary) }.compactMap(\.0.replication?.site)
        // A site that misses the announcement learns of the failover from its next poll.
        _ = await reachable.mapAtOnce { site in
            await ClaimExchange(runtime: runtime).ask(
                site, announcing: OwnershipReport(of: state, for: site), within: ClaimExchange.stopTimeout + .seconds(5))
        }
        return try await startInOrder(promoted)
            + plans.filter { $0.problem != nil }.map { SiteFailoverResult(vm: $0.vm, problem: $0.problem) }
    }

    private func failBack(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        let entries = try await select(request, role: .superseded)
        jobs.declare(.failback(vms: entries.map(\.name)))
        return await performUnlessCanceled(.failBack, on: entries)
    }

    // MARK: Selection

    /// The selected VMs, in start order. A test copy is also selected by the name and tags of its original.
    func select(_ request: SiteFailoverRequest, role: ReplicationRole) async throws(APIError) -> [ClusterMachine] {
        if let problem = request.problem { throw error(.invalid, problem) }
        let state = try await currentState()
        var missing = Set(request.vms.names ?? [])
        let selected = StartDependencies(in: state).startOrder.compactMap { state.machines[$0] }.filter { entry in
            guard entry.replication?.role == role else { return false }
            let original = entry.replication?.original.flatMap(state.machine(withID:)) ?? entry
            if let tag = request.vms.tag { return original.machine.definition.tags?.contains(tag) == true }
            defer { missing.subtract([entry.name, original.name]) }
            return request.vms.all == true || !missing.isDisjoint(with: [entry.name, original.name])
        }
        if let name = missing.min() {
            guard let entry = state.machines[name] else { throw error(.notFound, "There is no VM \(name). See: apus replica list") }
            let found = entry.replication.map { "has the role \($0.role.rawValue), but this operation needs the role \(role.rawValue)" }
            throw error(.refused, "\(name) \(role == .test ? "has no test copy" : found ?? "is not replicated"). See: apus replica list")
        }
        guard !selected.isEmpty else {
            throw error(
                .notFound,
                "No VM\(request.vms.tag.map { " with the tag \($0)" } ?? "") has the role \(role.rawValue). See: apus replica list")
        }
        return selected
    }

    // MARK: Steps

    /// Performs the irreversible step of a request. A cancellation skips the VMs whose step has not begun.
    func performUnlessCanceled(
        _ action: SiteFailoverStep.Action, on entries: [ClusterMachine], point: String? = nil
    ) async -> [SiteFailoverResult] {
        await CancelableBatches.run(entries, size: Self.concurrency, name: \.name) { await perform(action, on: $0, point: point) }
    }

    /// Performs a step for several VMs, and returns their results in the same order.
    func perform(_ action: SiteFailoverStep.Action, on entries: [ClusterMachine], point: String? = nil) async -> [SiteFailoverResult] {
        var results: [SiteFailoverResult] = []
        for first in stride(from: 0, to: entries.count, by: Self.concurrency) {
            let batch = entries.indices.dropFirst(first).prefix(Self.concurrency)
            let done = await batch.mapAtOnce { await perform(action, on: entries[$0], point: point) }
            results += batch.compactMap { done[$0] }
        }
        return results
    }

    func perform(_ action: SiteFailoverStep.Action, on entry: ClusterMachine, point: String? = nil) async -> SiteFailoverResult {
        let step = SiteFailoverStep(action, vm: entry.machine.definition.id, point: point)
        do {
            let state = try await currentState()
            guard let owner = state.machine(withID: step.vm).flatMap({ state.nodes[$0.owner] }), owner.presence == .up else {
                throw error(.unreachable, "The node of \(entry.name) is down. Try again when the cluster has reassigned the VM.")
            }
            guard let peer = peers.client(of: owner.name) else {
                return try await FailoverSteps(service: service, runtime: runtime).perform(step)
            }
            return try await (action == .inspect ? peer.waiting(.seconds(30)) : peer).call(Endpoints.siteFailoverStep, body: step)
        } catch { return SiteFailoverResult(vm: entry.name, problem: translate(error, while: "The operation on \(entry.name)").message) }
    }

    /// Waits until this node has the log entries that the owners of VMs have written. Later steps report a VM that is still behind.
    func currentState(with results: [SiteFailoverResult], in role: ReplicationRole) async throws(APIError) -> ClusterState {
        let deadline = clock.now + .seconds(5)
        while true {
            let state = try await currentState()
            let isBehind = results.contains { $0.problem == nil && state.machines[$0.vm]?.replication?.role != role }
            guard isBehind, clock.now < deadline, await clock.sleep(for: .milliseconds(20)) else { return state }
        }
    }
}
