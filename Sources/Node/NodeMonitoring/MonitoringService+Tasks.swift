import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Membership
import NodeClient
import NodeContext
import Synchronization
import VMRuntime

extension MonitoringService {
    public func ownTasks() async throws(APIError) -> [ClusterTask] {
        let (now, live) = (Date(), await liveTasks())
        return TaskList.recent(TaskList.updated(TaskList.recent(taskLog.tasks, now: now), with: live), now: now)
    }

    public func tasks() async throws(APIError) -> [ClusterTask] {
        let responses = await peers.answers { (peer) async throws(APIError) in try await peer.call(Endpoints.ownTasks) }
        let theirs = await peerTasks.completing(responses).flatMap { TaskList.recent($0, now: Date()) }
        let tasks = TaskList.merged(try await ownTasks() + theirs)
        guard let state = await context?.engine.view?.state else { return tasks }
        return Self.withDrains(tasks, of: state)
    }

    /// Returns the running and stored tasks of this node, newest first.
    func ownTaskHistory() async -> [ClusterTask] {
        let live = await liveTasks().filter { $0.kind != .creation }
        return TaskList.updated(taskLog.tasks, with: live)
    }

    /// Returns the running and stored tasks of all reachable nodes, newest first.
    func taskHistory() async throws(APIError) -> [ClusterTask] {
        async let theirs = peers.answers { (peer) async throws(APIError) in try await peer.call(Endpoints.ownTaskHistory) }
        // The recent tasks cover nodes that are unreachable or run an older version.
        let recent = try await tasks().filter { $0.kind != .creation }
        let own = await ownTaskHistory()
        return TaskList.merged(recent + own + Array(await theirs.values.joined()))
    }

    /// Copies the tasks to the task log until it is canceled.
    func recordTasks() async {
        var last: [UUID: ClusterTask.Outcome?] = [:]
        var idleSeconds = 0
        while await pause(for: .seconds(1)) {
            let outcomes = TaskList.outcomes(of: await nodeTasks())
            idleSeconds += 1
            // The full list queries every VM controller, so an idle node collects it less often.
            guard outcomes != last || idleSeconds >= 10 || taskLog.tasks.contains(where: { $0.outcome == nil }) else { continue }
            last = outcomes
            idleSeconds = 0
            await taskLog.record(liveTasks(), at: Date())
        }
        // Components may have dropped their running tasks by now. Those must stay in the log, to be reported as interrupted.
        await taskLog.record(liveTasks() + taskLog.tasks, at: Date())
    }

    /// The tasks that the components of this node hold in memory.
    private func liveTasks() async -> [ClusterTask] {
        await (machines.tasks(now: Date()) + nodeTasks()).map { task in
            var task = task
            // A migration without a user was recorded by an older version, or after a restart.
            if task.requestedBy == nil, task.kind != .migration { task.requestedBy = Requester.root }
            return task
        }
    }

    /// Requests, validations, repository checks and cluster operations.
    private func nodeTasks() async -> [ClusterTask] {
        let changes = await context?.changes.entries ?? []
        let titles = await context?.changeTitles.byID ?? [:]
        return await otherWork.tasks() + changes.map { ClusterTask($0, title: titles[$0.status.id], on: node) }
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
    fileprivate init(_ entry: WorkEntry<ClusterChange>, title: String?, on node: NodeName) {
        let change = entry.status
        self.init(
            id: change.id, kind: change.kind == .drainNode ? .drain : .change, subject: change.subject, node: node,
            title: title ?? change.kind.title(of: change.subject),
            step: change.outcome == nil ? change.steps.last?.text : change.message,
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
