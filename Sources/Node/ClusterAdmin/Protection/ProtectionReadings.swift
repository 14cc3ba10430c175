import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import NodeClient
import NodeContext
import VMRuntime

/// Collects the facts of the nodes and the lag of the replicas on demand. A node that does not respond delays no other node.
actor ProtectionReadings: NodeComponent {
    /// The readings that are recent enough to use.
    struct Values {
        var facts: [NodeID: NodeFacts] = [:]
        var replicas: [UUID: ProtectionStatus] = [:]
    }

    private enum Source: Hashable {
        case node(NodeID)
        case replicas
    }

    /// An older reading counts as unknown.
    private static let lifetime = Duration.seconds(10)

    nonisolated let environment: NodeEnvironment
    private let machines: MachineService
    private let replicas: @Sendable (ClusterState) async -> [ReplicaStatus]
    private let requests = Inbox<(Source, ClusterState)>()
    private let completions = Broadcast()
    private var values = Values()
    private var inProgress: Set<Source> = []
    /// When the last query of each source ended, and the log index at its start.
    private var completed: [Source: (time: ContinuousClock.Instant, index: UInt64)] = [:]

    init(environment: NodeEnvironment, machines: MachineService, replicas: @escaping @Sendable (ClusterState) async -> [ReplicaStatus]) {
        self.environment = environment
        self.machines = machines
        self.replicas = replicas
    }

    /// Runs the queries until it is canceled.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await (source, state) in requests { group.addTask { await self.query(source, in: state) } }
        }
    }

    /// Queries all sources, and waits for them.
    func fresh(for state: ClusterState) async -> Values {
        for source in sources(in: state) { request(source, in: state) }
        return await wait(for: state, newerThan: .now, timeout: .seconds(4))
    }

    /// Refreshes the readings in the background. It waits briefly, and only for readings that have expired.
    func recent(for state: ClusterState) async -> Values {
        for source in sources(in: state) {
            if let last = completed[source], .now - last.time < .seconds(last.index == state.appliedIndex ? 4 : 1) { continue }
            request(source, in: state)
        }
        return await wait(for: state, newerThan: .now - Self.lifetime, timeout: .seconds(1))
    }

    private func sources(in state: ClusterState) -> [Source] {
        state.nodes.values.filter { $0.presence == .up }.map { Source.node($0.id) } + (state.sites == nil ? [] : [.replicas])
    }

    private func request(_ source: Source, in state: ClusterState) {
        if inProgress.insert(source).inserted { requests.put((source, state)) }
    }

    private func wait(for state: ClusterState, newerThan oldest: ContinuousClock.Instant, timeout: Duration) async -> Values {
        let needed = sources(in: state)
        func isUsable(_ source: Source) -> Bool { completed[source].map { $0.time >= oldest } ?? false }
        await completions.wait(within: timeout) { needed.allSatisfy(isUsable) }
        return Values(
            facts: values.facts.filter { needed.contains(.node($0.key)) && isUsable(.node($0.key)) },
            replicas: isUsable(.replicas) ? values.replicas : [:])
    }

    private func query(_ source: Source, in state: ClusterState) async {
        switch source {
        case .node(let id):
            let name = state.nodes[id]?.name
            let target: (any MachineOperations)? = name == node ? machines : name.flatMap { peers.client(of: $0, waiting: Peers.patience) }
            // The report lists a node without facts as a problem.
            values.facts[id] = try? await target?.facts()
        case .replicas:
            let start = Date()
            values.replicas = Dictionary(await replicas(state).map { ($0.id, $0.protection(measuredAt: start)) }) { $1 }
        }
        completed[source] = (.now, state.appliedIndex)
        inProgress.remove(source)
        completions.signal()
    }
}
