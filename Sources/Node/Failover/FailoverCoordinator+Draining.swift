import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import NodeContext

/// Nodes that are to have no machines: those that run are moved away, live where that is possible.
extension FailoverCoordinator {
    /// Starts a round of maintenance when a drain begins, and when its last running VM has a new owner.
    ///
    /// The owners of the other VMs change while their guests are paused, and a round would compete with those switchovers for the CPU.
    func observeDrains(in state: ClusterState) {
        let draining = state.nodes.filter { $0.value.service == .draining }
            .mapValues { node in state.machines(ownedBy: node.id).contains { $0.desired == .running } }
        if draining != drainingNodes, !draining.isEmpty { maintenance.put(()) }
        drainingNodes = draining
    }

    func drainNodes() async {
        guard let state = await log.stateToLead() else { return }
        let draining = state.nodes.values.filter { $0.service == .draining && $0.presence == .up }.sorted { $0.id < $1.id }
        let left = misses.nodes.union(draining.map(\.id))
        let names = Set(left.flatMap { state.machines(ownedBy: $0) }.map(\.name))
        departures = departures.filter { names.contains($0.key) }
        failedDrains = failedDrains.filter { state.nodes[$0.key]?.service == .draining }
        for node in draining { await drain(node, state) }
    }

    /// Orders what is not under way yet. The node itself sends only so many at a time.
    private func drain(_ node: ClusterNode, _ state: ClusterState) async {
        let known: [VMStatus]
        let migrations: [MigrationStatus]
        do throws(APIError) {
            // In this order: a machine that leaves between the two answers must not seem to stay.
            migrations = try await migrationsAfterSwitchover(from: node, state)
            known = try await nodes.machines(on: node.name)
        } catch { return logger.info("a draining node does not respond", metadata: ["node": "\(node.name)", "reason": "\(error)"]) }
        let running = known.filter { $0.runs(on: node) }
        guard !running.isEmpty else {
            // What arrives yet is sent on when it is there.
            guard !known.contains(where: { $0.state == .incoming || $0.mightRun(on: node, in: state) }) else { return }
            // A source still sends dirty bitmaps or post-copy memory after the switchover.
            guard !migrations.contains(where: { $0.record == nil && $0.order.site == nil }) else { return }
            _ = await log.submit(.nodeDrained(node: node.id))
            return
        }
        // The node shuts down its guests, and powers off those that do not respond.
        guard !ClusterShutdown.isInProgress(in: state) else { return }
        let underWay = Set(migrations.filter { $0.record == nil }.map(\.order.vm))
        let staying = running.compactMap { state.machines[$0.machine.name] }.filter { !underWay.contains($0.name) }
        // The node itself shuts them down; see `ClusterFollower.shutDownForDraining`.
        for machine in staying where machine.stopsForDrain && !machine.isSavedByDrain(of: node) {
            let since = departures[machine.name]?.since ?? clock.now
            departures[machine.name, default: Departure()].since = since
            guard clock.now - since > .seconds(60) else { continue }
            await noteStay(
                machine.name, of: node.id, state,
                because: "The guest has not shut down. Power it off with: apus vm stop \(machine.name) --force"
            )
        }
        let memory = Dictionary(running.map { ($0.machine.name, $0) }) { $1 }.compactMapValues(\.dynamicMemory)
        let leaving = staying.filter { !$0.stopsForDrain }.sorted { $0.name < $1.name }
            .map { $0.migrating(with: memory[$0.name]) }
        let enlarged = Set(running.filter { $0.hasEnlargedQueues == true }.map(\.machine.name))
        let failures = await migrate(leaving, enlarged: enlarged, off: node, state, history: migrations.compactMap(\.record))
        // A host that shuts down stops the guests that remain.
        guard !failures.isEmpty, underWay.isEmpty, node.isRestarting != true else {
            failedDrains[node.id] = nil
            return
        }
        let others = failures.count > 1 ? " In total, \(failures.count) VMs cannot migrate. See: apus events" : ""
        let failure = FailedDrain(request: DrainRequest(for: node.id, in: state), reason: failures[0] + others)
        guard failedDrains[node.id]?.request != failure.request,
            await note(DrainRequest.failureMessage(for: node.name), of: node.id, because: failure.reason, .error)
        else { return }
        failedDrains[node.id] = failure
    }

    /// Returns the migrations of a node. If the last ones are switching over, it first waits up to half a second for their end.
    private func migrationsAfterSwitchover(from node: ClusterNode, _ state: ClusterState) async throws(APIError) -> [MigrationStatus] {
        let migrations = try await nodes.migrations(from: node.name)
        let active = migrations.filter { $0.record == nil && $0.order.site == nil }
        // A host that shuts down stops its node service after the drain, and that service still forwards late frames.
        guard node.isRestarting != true, !active.isEmpty, active.allSatisfy({ state.machines[$0.order.vm]?.owner != node.id })
        else { return migrations }
        try await nodes.waitForMigrations(active.map(\.id), from: node.name, within: .milliseconds(500))
        return try await nodes.migrations(from: node.name)
    }

    /// Starts the migrations that are due.
    ///
    /// - Returns: The reason for each VM that the drain has given up on; empty while it is still trying another VM.
    private func migrate(
        _ machines: [ClusterMachine], enlarged: Set<VMName>, off node: ClusterNode, _ state: ClusterState, history: [MigrationRecord]
    ) async -> [String] {
        let request = DrainRequest(for: node.id, in: state)
        let placement = placeMigrations(machines, enlarged: enlarged, on: await facts(state), in: state)
        var failures: [String] = []
        var isTrying = false
        for machine in machines {
            let name = machine.name
            let last = history.first { $0.order.vm == name }
            switch departures[name, default: Departure()].attempts.next(for: machine, request: request, last: last, at: clock.now) {
            case .wait:
                isTrying = true
                if let last, last.outcome != .completed { await noteStay(name, of: node.id, state, because: last.message) }
            // The node lists a VM for a moment after it has migrated.
            case .giveUp where last?.outcome == .completed: isTrying = true
            case .giveUp(let reason):
                failures.append(reason)
                await noteStay(name, of: node.id, state, because: last?.message ?? reason)
            case .migrate(let kind, let downtime):
                guard let destination = placement.nodes[name].flatMap({ state.nodes[$0]?.name }) else {
                    await noteStay(name, of: node.id, state, because: placement.left[name] ?? "No other node can run the VM.")
                    continue
                }
                let order = MigrationOrder(
                    vm: name, from: node.name, destination: destination, kind: kind, maxBlackoutMilliseconds: downtime,
                    reason: "Drain of \(node.name).")
                do throws(APIError) {
                    try await nodes.startMigration(order, on: node.name)
                    departures[name, default: Departure()].attempts.recordStart()
                    isTrying = true
                } catch { await noteStay(name, of: node.id, state, because: error.message) }
            }
        }
        return isTrying ? [] : failures
    }

    /// A drain that cannot complete until an administrator acts.
    struct FailedDrain {
        var request: DrainRequest
        var reason: String
    }

    /// Tells the history once for each reason.
    func noteStay(_ machine: VMName, of node: NodeID, _ state: ClusterState, because reason: String) async {
        await noteCondition("\(machine) cannot be migrated off \(state.name(of: node)) yet.", of: node, because: reason, in: state)
    }

    /// How a machine is getting away from a node that is drained, or cannot serve it.
    struct Departure {
        var attempts = DrainAttempts()
        /// Since when the guest has been expected to shut down.
        var since: Duration?
    }
}

extension VMStatus {
    /// Whether it is a machine of that node, and not off.
    func runs(on node: ClusterNode) -> Bool { owner == node.name && processID != nil }

    /// Whether the guest might be running although a restarted node service has not read its ownership record yet.
    func mightRun(on node: ClusterNode, in cluster: ClusterState) -> Bool {
        guard owner == nil, let entry = cluster.machines[machine.name], entry.owner == node.id else { return false }
        return processID != nil || state == .unknown && entry.desired == .running
    }
}
