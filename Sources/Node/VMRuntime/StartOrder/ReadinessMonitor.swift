import ClusterAPI
import ClusterModel
import Executors
import NodeContext
import Synchronization

/// Polls the readiness of the VMs that local VMs wait for. It is idle while no VM waits.
///
/// Controllers only read the latest results, so an unreachable node delays no reconciliation.
package final class ReadinessMonitor: Sendable {
    private struct Round {
        var began: Duration
        var statuses: [VMName: ReadinessStatus]
    }

    private let latest = Mutex<Round?>(nil)
    private let demand = Inbox<Void>(keepsLast: true)

    /// Returns the results of the latest round unless it began before `time`, and keeps the polling active.
    func statuses(since time: Duration) -> [VMName: ReadinessStatus] {
        demand.put(())
        guard let round = latest.withLock({ $0 }), round.began >= time else { return [:] }
        return round.statuses
    }

    /// Runs until it is canceled.
    func run(on node: some MachinePart) async {
        for await _ in demand {
            await poll(within: nil, every: .seconds(1), clock: node.clock) { await !runRound(on: node) }
        }
    }

    /// - Returns: Whether any VM is waiting.
    private func runRound(on node: some MachinePart) async -> Bool {
        let began = node.clock.now
        let waiting = await node.roster.askActive { await $0.awaitsDependencies }.filter(\.value).keys
        guard !waiting.isEmpty, let state = await node.registry.state else { return false }
        let dependencies = Set(waiting.flatMap { state.machines[$0]?.policy?.startAfter ?? [] })
        let statuses = await Array(dependencies).mapAtOnce { await Self.check($0, in: state, from: node) }
        latest.withLock { $0 = Round(began: began, statuses: statuses) }
        return true
    }

    /// Asks the owner according to the log. A failed node can still report a VM that is about to restart elsewhere.
    package static func check(
        _ name: VMName, in state: ClusterState, from local: some MachinePart, requiresResponse: Bool = false
    ) async -> ReadinessStatus {
        guard let owner = state.machines[name].flatMap({ state.nodes[$0.owner] }), owner.presence == .up else {
            return ReadinessStatus(.notReady, "The node of \(name) is down or isolated.")
        }
        if owner.name == local.node, let vm = local.roster[name] { return await vm.readiness(requiresResponse: requiresResponse) }
        guard let peer = local.peers.client(of: owner.name, waiting: .seconds(5)) else {
            return ReadinessStatus(.notReady, "\(name) is not running.")
        }
        let endpoint = requiresResponse ? Endpoints.guestReadiness : Endpoints.readiness
        do { return try await peer.call(endpoint, name) } catch { return ReadinessStatus(.notReady, error.message) }
    }
}
