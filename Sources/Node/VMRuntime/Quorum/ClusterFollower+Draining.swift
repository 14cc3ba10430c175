import ClusterAPI
import ClusterModel
import ClusterRules
import MachineRules
import Membership
import NodeClient
import NodeContext

/// Machines that are off while their node is drained: they stay this node's, and are started when it takes machines again. Their policy says
/// so, or the host goes off and they cannot leave it.
extension ClusterFollower {
    /// How long machines may try to leave a host that goes off.
    private static let departureTime = Duration.seconds(120)

    /// Asks the guests of those that still run, and again those that ignored it.
    func shutDownForDraining() async {
        guard let id = registry.nodeID, let state = await registry.state, let own = state.nodes[id], own.service == .draining else {
            (drain, drainWaits) = (nil, [:])
            return
        }
        let isSiteOff = ClusterShutdown.isInProgress(in: state)
        let operation: VMOperation = isSiteOff ? .clusterShutdown : own.isRestarting == true ? .hostShutdown : .drain
        // A shutdown that takes over a long drain gives the guests its full time.
        let since = drain.flatMap { $0.operation == operation ? $0.since : nil } ?? .now
        drain = (operation, since)
        let canLeave = state.nodes.values.contains { $0.id != id && state.acceptsVMs($0.id) }
        let elapsed = ContinuousClock.now - since
        let isLate = own.isRestarting == true && (!canLeave || elapsed > Self.departureTime)
        await makeWay(for: operation, on: id)
        let due = isSiteOff ? ShutdownOrder.due(in: state, running: await runningMachines(), after: elapsed) : nil
        for machine in state.machines(ownedBy: id)
        where machine.desired == .running && due?.contains(machine.name) != false && (isLate || machine.stopsForDrain) {
            await roster[machine.name]?.shutDownForDrain(isOverdue: isSiteOff && elapsed > ShutdownOrder.limit)
        }
    }

    /// Cancels what the drain does not wait for, and records one event for each activity that it does wait for.
    private func makeWay(for operation: VMOperation, on id: NodeID) async {
        let waits = await roster.askActive { await $0.makeWay(for: operation) }.compactMapValues(\.self)
        for (name, activity) in waits where drainWaits[name] != activity {
            let note = EventNote(
                node: id, severity: .information, cause: nil, sentence: "The drain of \(node) waits for the \(activity.noun) of \(name).")
            if case .applied = await registry.order(.noteEvent(note: note)) { drainWaits[name] = activity }
        }
    }

    /// The VMs that run on the nodes that respond.
    private func runningMachines() async -> [VMName] {
        var running = Array(await roster.askAll { await $0.local != nil }.filter(\.value).keys)
        let theirs = await peers.answers { (peer) async throws(APIError) in try await peer.ownMachines() }
        running += theirs.values.joined().filter { $0.processID != nil }.map(\.machine.name)
        return running
    }
}
