import ClusterAPI
import ClusterModel
import Foundation
import Membership
import NodeClient
import NodeContext
import Synchronization
import VMRuntime

extension MonitoringService: TaskOperations {
    public func ownTasks() async throws(APIError) -> [ClusterTask] {
        var tasks = await machines.tasks(now: Date())
        for entry in await context?.changes.entries ?? [] { tasks.append(ClusterTask(entry, on: node)) }
        tasks += await otherWork.tasks()
        return Self.recent(tasks)
    }

    public func tasks() async throws(APIError) -> [ClusterTask] {
        let theirs = await peers.answers { (peer) async throws(APIError) in try await peer.ownTasks() }
        var tasks = try await ownTasks() + theirs.values.joined()
        if let state = await context?.engine.view?.state { tasks = Self.withDrains(tasks, of: state) }
        return tasks.sorted { $0.startedAt > $1.startedAt }
    }

    /// What ended long ago is history.
    private static func recent(_ tasks: [ClusterTask]) -> [ClusterTask] {
        let horizon = Date(timeIntervalSinceNow: -3_600)
        return Array(tasks.filter { $0.endedAt.map { $0 > horizon } ?? true }.sorted { $0.startedAt > $1.startedAt }.prefix(100))
    }

    /// How far drains are is known to the configuration, whoever ordered them, and whether or not that node is still there.
    private static func withDrains(_ tasks: [ClusterTask], of state: ClusterState) -> [ClusterTask] {
        tasks.map { task in
            guard task.kind == .drain, task.outcome == nil, let node = state.nodes.values.first(where: { $0.name.rawValue == task.subject })
            else { return task }
            var task = task
            let gone = state.machines.values.count { $0.drainedFrom == node.id && $0.owner != node.id }
            let left = state.machines.values.count { $0.owner == node.id && $0.desired == .running }
            if gone + left > 0 { task.fraction = Double(gone) / Double(gone + left) }
            return task
        }
    }
}

extension ClusterTask {
    fileprivate init(_ entry: WorkEntry<ClusterChange>, on node: NodeName) {
        let change = entry.status
        self.init(
            id: change.id, kind: change.kind == .drainNode ? .drain : .change, subject: change.subject, node: node,
            title: change.kind.title(of: change.subject), step: change.outcome == nil ? change.steps.last?.text : change.message,
            startedAt: entry.beganAt, endedAt: entry.endedAt, outcome: change.outcome.map { $0 == .done ? .done : .failed },
            problem: change.outcome == .failed ? change.message : nil, requestedBy: entry.requestedBy,
            canCancel: change.kind == .drainNode && change.outcome == nil)
    }
}

extension ClusterChange.Kind {
    /// - Parameter subject: ``ClusterChange/subject``.
    fileprivate func title(of subject: String) -> String {
        switch self {
        case .createCluster: "Creating cluster \(subject)"
        case .addNode: "Adding \(subject)"
        case .evictNode: "Evicting \(subject)"
        case .stopNode: "Stopping \(subject)"
        case .startNode: "Starting \(subject)"
        case .pauseNode: "Pausing \(subject)"
        case .drainNode: "Draining \(subject)"
        case .resumeNode: "Resuming \(subject)"
        case .confirmNodeOff: "Confirming that \(subject) is off"
        case .fenceNode: "Fencing \(subject)"
        case .destroyCluster: "Destroying cluster \(subject)"
        case .setWitness: "Changing the witness"
        case .shutDownCluster: "Shutting down all VMs of \(subject)"
        case .restoreCluster: "Restoring cluster \(subject)"
        }
    }
}
