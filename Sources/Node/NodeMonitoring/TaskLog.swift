import ClusterAPI
import ClusterModel
import DurableFiles
import Executors
import Foundation
import Logging
import Synchronization

/// Stores the tasks of this node in a file, so that they survive a restart or a power failure (decision 0050).
actor TaskLog {
    private struct Contents: Codable {
        static let currentVersion = 1
        var version = currentVersion
        var savedAt: Date
        var tasks: [ClusterTask]
        var results: [UUID: TaskResult]?
        var goals: [UUID: TaskGoal]?
    }
    /// The number of results that are kept for clients that were waiting during a restart.
    private static let resultLimit = 20
    /// How often running tasks are saved. This bounds the error in the duration of an interrupted task.
    private static let progressInterval: TimeInterval = 30

    private let thread = ThreadExecutor(label: "task-log")
    nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }
    private let path: String
    private let logger: Logger
    /// Outside the actor, so that readers do not wait for a slow disk.
    private nonisolated let stored: Mutex<[ClusterTask]>
    /// The tasks that were running when the previous node service stopped.
    nonisolated let unfinished: [ClusterTask]
    /// The goals of the ``unfinished`` tasks.
    nonisolated let unfinishedGoals: [UUID: TaskGoal]
    private var savedGoals: [UUID: TaskGoal] = [:]
    private var savedAt = Date.distantPast
    private var results: [UUID: TaskResult]
    private var hasFailed = false

    /// Loads the file. A damaged file, or one with an unknown version, is renamed to `PATH.unreadable`, and the log starts empty.
    init(path: String, node: NodeName, logger: Logger) {
        self.path = path
        self.logger = logger
        var contents: Contents?
        do { contents = try Self.load(path) } catch {
            let location = rename(path, path + ".unreadable") == 0 ? path + ".unreadable" : path
            logger.warning("failed to read the task history, starting a new one", metadata: ["file": "\(location)", "reason": "\(error)"])
        }
        stored = Mutex(contents.map { TaskList.interrupted($0.tasks, on: node, lastSeen: $0.savedAt) } ?? [])
        unfinished = contents?.tasks.filter { $0.outcome == nil } ?? []
        unfinishedGoals = contents?.goals ?? [:]
        results = contents?.results ?? [:]
    }

    /// The recorded tasks, newest first.
    nonisolated var tasks: [ClusterTask] { stored.withLock { $0 } }

    /// Returns the response to the request of a recently finished task.
    func result(of id: UUID) -> TaskResult? { results[id] }

    /// Records the tasks that the node's components report. A failed write is logged and repeated at the next call.
    func record(_ live: [ClusterTask], results added: [UUID: TaskResult] = [:], goals: [UUID: TaskGoal] = [:], at now: Date) {
        let old = tasks
        // A creation entry only reports the progress of a request, which has its own entry.
        let new = TaskList.updated(old, with: live.filter { $0.kind != .creation })
        stored.withLock { $0 = new }
        results.merge(added) { $1 }
        let newest = new.filter { results[$0.id] != nil }.sorted { ($0.endedAt ?? now) > ($1.endedAt ?? now) }.prefix(Self.resultLimit)
        results = results.filter { result in newest.contains { $0.id == result.key } }
        let isProgressDue = new.contains { $0.outcome == nil } && abs(now.timeIntervalSince(savedAt)) >= Self.progressInterval
        let goals = goals.filter { goal in new.contains { $0.id == goal.key && $0.outcome == nil } }
        guard hasFailed || isProgressDue || goals != savedGoals || TaskList.outcomes(of: new) != TaskList.outcomes(of: old) else { return }
        do {
            let contents = Contents(savedAt: now, tasks: new, results: results, goals: goals)
            try DurableFile.replace(path, with: [UInt8](APICoding.encoder.encode(contents)))
            (savedAt, savedGoals) = (now, goals)
            hasFailed = false
        } catch {
            if !hasFailed { logger.warning("failed to save the task history", metadata: ["reason": "\(error)"]) }
            hasFailed = true
        }
    }

    private static func load(_ path: String) throws -> Contents? {
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        let contents = try APICoding.decoder.decode(Contents.self, from: Data(contentsOf: URL(filePath: path)))
        guard contents.version == Contents.currentVersion else {
            throw APIError(.failed, "The file has format version \(contents.version), which this version of Apus cannot read.")
        }
        return contents
    }
}
