import ClusterModel
import ClusterRules
import Executors
import FenceAgents
import Logging
import NodeContext

/// Queries the power state from the fence devices of the other nodes when ``FenceDeviceHealth`` asks for it.
struct FenceDeviceProbe: Sendable {
    private struct Round {
        var state: ClusterState
        var hasReservations: Bool
    }

    private let environment: NodeEnvironment
    private let rounds = Inbox<Round>(keepsLast: true)

    init(environment: NodeEnvironment) { self.environment = environment }

    /// Runs until it is canceled.
    func run() async {
        for await round in rounds {
            for node in targets(in: round.state) where !Task.isCancelled {
                let isPrimary = round.state.isFenceDevicePrimary(of: node.id, hasReservations: round.hasReservations)
                guard environment.fenceDevices.update(in: round.state, { $0.isDue(node, isPrimary: isPrimary, at: $1) }) else { continue }
                await test(node, in: round.state)
            }
        }
    }

    /// The results for ``NodeCondition/fenceDevices``. It starts the tests that are due, and does not wait for them.
    ///
    /// - Parameter isCurrent: Whether the node has applied the whole log. An earlier state can lack a device that has failed.
    func results(in state: ClusterState, isCurrent: Bool, hasReservations: Bool) -> [String: Bool] {
        let nodes = targets(in: state)
        if isCurrent, !nodes.isEmpty { rounds.put(Round(state: state, hasReservations: hasReservations)) }
        return environment.fenceDevices.update(in: state) { health, now in
            if isCurrent { health.retainDevices(in: state) }
            var results: [String: Bool] = [:]
            for node in nodes {
                let isInstalled = node.fenceDevice.map { FenceAgent($0.agent).isInstalled } == true
                let isPrimary = state.isFenceDevicePrimary(of: node.id, hasReservations: hasReservations)
                results[node.name.rawValue] = isInstalled ? health.result(for: node, isPrimary: isPrimary, at: now) : false
            }
            return results
        }
    }

    private func targets(in state: ClusterState) -> [ClusterNode] {
        state.nodes.values.filter { $0.fenceDevice != nil && $0.name != environment.configuration.node }.sorted { $0.id < $1.id }
    }

    private func test(_ node: ClusterNode, in state: ClusterState) async {
        // The condition already reports a missing agent, and follows its installation at once.
        guard let device = node.fenceDevice, FenceAgent(device.agent).isInstalled else { return }
        var succeeded = true
        do { _ = try await FenceAgent(device.agent).power(at: device) } catch {
            environment.logger.warning("cannot query a fence device", metadata: ["node": "\(node.name)", "reason": "\(error)"])
            succeeded = false
        }
        // A result for earlier settings must not replace that of a manual test.
        guard !Task.isCancelled, await environment.registry.state?.nodes[node.id]?.fenceDevice == device else { return }
        environment.fenceDevices.record(succeeded, for: node, in: state)
    }
}
