import ClusterAPI
import ClusterModel
import Foundation

/// Pure functions over lists of tasks.
enum TaskList {
    /// The number of finished tasks that a node keeps. There is no age limit, so a wrong clock cannot erase the list.
    static let limit = 500

    /// Returns each task once, newest first.
    ///
    /// A forwarded request has the same ID on both nodes. The entry of the node that does the work wins.
    /// Otherwise the earlier entry in `tasks` wins.
    static func merged(_ tasks: [ClusterTask]) -> [ClusterTask] {
        // Only that node reports whether the task can be canceled.
        let unique = Dictionary(tasks.map { ($0.id, $0) }) { $0.canCancel == nil && $1.canCancel != nil ? $1 : $0 }
        return unique.values.sorted { $0.startedAt == $1.startedAt ? $0.id < $1.id : $0.startedAt > $1.startedAt }
    }

    /// Combines the stored tasks with those that the node's components report now.
    static func updated(_ stored: [ClusterTask], with live: [ClusterTask]) -> [ClusterTask] {
        // The record of a recovered migration has no user.
        let live = live.map { task in
            var task = task
            if task.requestedBy == nil { task.requestedBy = stored.first { $0.id == task.id }?.requestedBy }
            return task
        }
        let all = merged(live + stored.filter { $0.outcome != nil })
        guard all.count > limit else { return all }
        let finished = all.filter { $0.outcome != nil }.sorted { ($0.endedAt ?? $0.startedAt) > ($1.endedAt ?? $1.startedAt) }
        let expired = Set(finished.dropFirst(limit).map(\.id))
        return all.filter { !expired.contains($0.id) }
    }

    /// Marks the tasks that were running when the node service stopped as failed.
    ///
    /// - Parameter lastSeen: When the tasks were last known to be running.
    static func interrupted(_ tasks: [ClusterTask], on node: NodeName, lastSeen: Date) -> [ClusterTask] {
        tasks.map { task in
            guard task.outcome == nil else { return task }
            var task = JobProgress(step: task.step).applied(to: task)
            task.outcome = .failed
            task.endedAt = max(lastSeen, task.startedAt)
            if task.canCancel == true { task.canCancel = false }
            task.problem = ClusterTask.interruption(on: node)
            return task
        }
    }

    /// Returns the running tasks, and up to 100 tasks that finished in the last hour.
    static func recent(_ tasks: [ClusterTask], now: Date) -> [ClusterTask] {
        let horizon = now.addingTimeInterval(-3_600)
        return merged(tasks.filter { $0.endedAt == nil } + tasks.filter { $0.endedAt.map { $0 > horizon } ?? false }.prefix(100))
    }

    /// Returns a value that changes when a task starts or finishes, but not when it makes progress.
    static func outcomes(of tasks: [ClusterTask]) -> [UUID: ClusterTask.Outcome?] {
        Dictionary(tasks.map { ($0.id, $0.outcome) }) { first, _ in first }
    }
}
