import ClusterModel
public import Foundation
import Synchronization

/// The running jobs of a node, and the last finished ones of each category.
public final class JobRegistry: Sendable {
    private let node: NodeName?
    /// Newest first.
    private let jobs = Mutex<[Job]>([])
    private let observer = Mutex<(@Sendable () -> Void)?>(nil)

    /// Creates an empty registry for a node.
    public init(node: NodeName? = nil) { self.node = node }

    /// All jobs, newest first.
    public var all: [Job] { jobs.withLock { $0 } }

    /// The newest job with this ID.
    public subscript(id: UUID) -> Job? { all.first { $0.id == id } }

    /// Returns the running jobs of a category, optionally only those of one object.
    public func running(_ category: Job.Category, subject: String? = nil) -> [Job] {
        all.filter { $0.category == category && !$0.isFinished && (subject == nil || $0.summary.subject == subject) }
    }

    /// Sets the function that is called when a job starts, declares its goal or finishes.
    public func onChange(_ handler: @escaping @Sendable () -> Void) { observer.withLock { $0 = handler } }

    /// Sets the goal of the request that the calling code belongs to.
    public func declare(_ goal: TaskGoal) {
        Job.current?.request?.goal = goal
        observer.withLock { $0 }?()
    }

    /// Runs the work of a job in the background.
    ///
    /// - Parameters:
    ///   - isExclusive: Whether it must be the only running job of its category.
    ///   - work: Cleans up and ends soon after it is canceled.
    /// - Returns: False if an exclusive job was not started.
    @discardableResult
    public func start(_ job: Job, isExclusive: Bool = false, _ work: @escaping @Sendable () async throws -> any Sendable) -> Bool {
        let isStarted = jobs.withLock { jobs in
            let related = jobs.filter { $0.category == job.category }
            if isExclusive, related.contains(where: { !$0.isFinished }) { return false }
            // By the time of completion, so that the client of a long job still finds its result.
            let finished = related.filter(\.isFinished).map { (job: $0, endedAt: $0.summary.endedAt ?? .distantPast) }
            let expired = finished.sorted { $0.endedAt > $1.endedAt }.dropFirst([.request, .recovery].contains(job.category) ? 200 : 16)
            jobs.removeAll { old in expired.contains { $0.job === old } }
            jobs.insert(job, at: 0)
            job.launch(on: node, work)
            return true
        }
        if isStarted, let notify = observer.withLock({ $0 }) {
            notify()
            job.onFinish(notify)
        }
        return isStarted
    }

    /// Runs a job that ends with its caller, and returns its value.
    public func run<Value: Sendable>(_ job: Job, _ work: @escaping @Sendable () async throws -> Value) async throws(APIError) -> Value {
        start(job) { try await work() }
        return try await job.value(outlivesCaller: false)
    }

    /// Removes a job that started no work.
    public func remove(_ job: Job) { jobs.withLock { $0.removeAll { $0 === job } } }

    /// Interrupts the running jobs of a category because the node service stops. It does not wait for them.
    public func interrupt(_ category: Job.Category) { for job in running(category) { job.interrupt() } }

    /// Interrupts the running jobs of a category, and waits for their cleanup.
    public func stop(_ category: Job.Category) async {
        let stopped = running(category)
        for job in stopped { job.interrupt() }
        for job in stopped { await job.join() }
    }

    /// Returns the entries for the task list, newest first.
    public func tasks() async -> [ClusterTask] {
        var tasks: [ClusterTask] = []
        // The request for a creation has the result.
        for job in all where job.isListed && !(job.category == .creation && job.isFinished) {
            var task = await job.status()
            if job.isForwarded { task.canCancel = nil }
            tasks.append(task)
        }
        return tasks
    }
}
