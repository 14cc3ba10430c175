import ClusterAPI
import ClusterModel
import ClusterRules
import Logging
import Membership
import NodeContext

/// Nodes that are to have no machines: those that run are moved away, live where that is possible.
extension FailoverCoordinator {
    func drainNodes() async {
        guard let state = await log.stateToLead() else { return }
        let draining = state.nodes.values.filter { $0.service == .draining && $0.presence == .up }.sorted { $0.id < $1.id }
        let left = misses.nodes.union(draining.map(\.id))
        let names = Set(left.flatMap { state.machines(ownedBy: $0) }.map(\.name))
        departures = departures.filter { names.contains($0.key) }
        for node in draining { await drain(node, state) }
    }

    /// Orders what is not under way yet. The node itself sends only so many at a time.
    private func drain(_ node: ClusterNode, _ state: ClusterState) async {
        let known: [VMStatus]
        let underWay: Set<VMName>
        do throws(APIError) {
            // In this order: a machine that leaves between the two answers must not seem to stay.
            underWay = try await nodes.migratingMachines(on: node.name)
            known = try await nodes.machines(on: node.name)
        } catch { return logger.info("a draining node does not respond", metadata: ["node": "\(node.name)", "reason": "\(error)"]) }
        let running = known.filter { $0.runs(on: node) }
        guard !running.isEmpty else {
            // What arrives yet is sent on when it is there.
            guard !known.contains(where: { $0.state == .incoming || $0.mightRun(on: node, in: state) }) else { return }
            _ = await log.submit(.nodeDrained(node: node.id))
            return
        }
        // The node shuts down its guests, and powers off those that do not respond.
        guard !ClusterShutdown.isInProgress(in: state) else { return }
        let staying = running.compactMap { state.machines[$0.machine.name] }.filter { !underWay.contains($0.name) }
        // The node itself shuts them down; see `ClusterFollower.shutDownForDraining`.
        for machine in staying where machine.policy?.departure == .stop && !machine.isSavedByDrain(of: node) {
            let since = departures[machine.name]?.since ?? clock.now
            departures[machine.name, default: Departure()].since = since
            guard clock.now - since > .seconds(60) else { continue }
            await noteStay(
                machine.name, of: node.id, state,
                because: "The guest has not shut down. Power it off with: apus vm stop \(machine.name) --force"
            )
        }
        let leaving = staying.filter { $0.policy?.departure != .stop }
        let placement = place(leaving, on: await facts(state), beside: state.machines.values)
        for (machine, policy) in leaving.map({ ($0.name, $0.policy) }).sorted(by: { $0.0 < $1.0 }) {
            guard let destination = placement.nodes[machine].flatMap({ state.nodes[$0]?.name }) else {
                await noteStay(machine, of: node.id, state, because: placement.left[machine] ?? "No other node can run the VM.")
                continue
            }
            // A guest that changes memory faster than the link carries does not get through live.
            let isFirst = departures[machine, default: Departure()].orders == 0
            let kind: MigrationKind = isFirst && policy?.departure != .quick ? .live : .quick
            let order = MigrationOrder(vm: machine, from: node.name, destination: destination, kind: kind)
            do throws(APIError) {
                try await nodes.startMigration(order, on: node.name)
                departures[machine, default: Departure()].orders += 1
            } catch { await noteStay(machine, of: node.id, state, because: error.message) }
        }
    }

    /// Tells the history once for each reason.
    func noteStay(_ machine: VMName, of node: NodeID, _ state: ClusterState, because reason: String) async {
        guard departures[machine, default: Departure()].problem != reason else { return }
        departures[machine, default: Departure()].problem = reason
        await note("\(machine) cannot be migrated off \(state.name(of: node)) yet.", of: node, because: reason)
    }

    /// How a machine is getting away from a node that is drained, or cannot serve it.
    struct Departure {
        /// Migrations that were accepted. More than one: those before failed.
        var orders = 0
        var problem: String?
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
