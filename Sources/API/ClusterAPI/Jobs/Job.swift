import ClusterModel
import Executors
public import Foundation
import Synchronization

/// Long work on a node. It continues when its client disconnects, and the API shows it as a ``ClusterTask`` (decision 0061).
///
/// ``JobRegistry`` starts jobs. Canceling a job cancels the Swift task that does the work. Work that is past its commit must ignore the
/// cancellation and return normally.
public final class Job: Sendable {
    /// The component that a job belongs to.
    public enum Category: Hashable, Sendable, CaseIterable {
        case request, migration, siteMove, creation, backup, image, repositoryCheck, validation, clusterChange, vmImport
        /// Work that the cluster runs without a waiting request.
        case background
        /// A request of the previous node service, whose outcome is being determined.
        case recovery
    }

    private struct State {
        var status: ClusterTask
        var detail: (any Sendable)?
        var goal: TaskGoal?
        var work: Task<Void, Never>?
        var result: Result<any Sendable, APIError>?
        var progress: (@Sendable () async -> JobProgress)?
        var rate = RateEstimator()
        var cancelHandler: (@Sendable () async throws(APIError) -> Void)?
        var observers: [UUID: @Sendable () -> Void] = [:]
        var canceledBy: String?
        var isMarkedCanceled = false
        var isInterrupted = false
        var isForwarded = false
        var isDetached = false
    }

    @TaskLocal private static var inherited: Job?
    /// The running job that the calling code belongs to. Background tasks that outlive their job get nil.
    public static var current: Job? { inherited.flatMap { $0.isFinished ? nil : $0 } }

    /// The ID of the task.
    public let id: UUID
    /// The component that started the job.
    public let category: Category
    /// False for a step whose parent job represents it in the task list.
    let isListed: Bool
    private let parentRequest: Job?
    /// The request that this job is, or is a step of.
    var request: Job? { category == .request ? self : parentRequest }
    private let began = ContinuousClock.now
    private let state: Mutex<State>

    /// Creates a job for the current ``Requester``.
    ///
    /// - Parameters:
    ///   - operation: The endpoint that a user must be allowed to call to cancel the job or to read its result.
    ///   - detail: State of the component, for example the status that its own endpoints report.
    public init(
        _ category: Category, id: UUID = UUID(), kind: ClusterTask.Kind = .change, subject: String, title: String,
        operation: EndpointDescription?, isCancelable: Bool = true, detail: (any Sendable)? = nil
    ) {
        self.id = id
        self.category = category
        parentRequest = Self.current?.request
        isListed = Self.current == nil || ![.backup, .image, .repositoryCheck].contains(category)
        var status = ClusterTask(
            id: id, kind: kind, subject: subject, node: nil, title: title, startedAt: Date(), requestedBy: Requester.name ?? Requester.root,
            canCancel: isCancelable)
        status.operation = operation?.description
        state = Mutex(State(status: status, detail: detail))
    }

    // MARK: State

    /// The status without the progress. See ``status()``.
    public var summary: ClusterTask { state.withLock { $0.status } }
    /// The value or error of the work; nil while it runs.
    public var result: Result<any Sendable, APIError>? { state.withLock { $0.result } }
    /// Whether the work and its cleanup have ended.
    public var isFinished: Bool { result != nil }
    /// The user who canceled the job.
    public var canceledBy: String? { state.withLock { $0.canceledBy } }
    /// Whether the job is ending because the node service stops.
    public var isInterrupted: Bool { state.withLock { $0.isInterrupted } }
    /// State of the component that started the job. It stays available after the job has finished.
    public var detail: (any Sendable)? {
        get { state.withLock { $0.detail } }
        set { state.withLock { $0.detail = newValue } }
    }
    /// What the next node service checks if this one stops. Running work sets it with ``JobRegistry/declare(_:)``.
    public var goal: TaskGoal? {
        get { state.withLock { $0.goal } }
        set { state.withLock { $0.goal = newValue } }
    }
    /// Whether another node does the work under the same ID.
    public var isForwarded: Bool {
        get { state.withLock { $0.isForwarded } }
        set { state.withLock { $0.isForwarded = newValue } }
    }
    /// Whether the client has received the ID instead of the result, so that it asks for the result later.
    public var isDetached: Bool {
        get { state.withLock { $0.isDetached } }
        set { state.withLock { $0.isDetached = newValue } }
    }

    /// Changes the status. A `problem` makes the job fail even if its work returns a value, and an `outcome` is final.
    public func update(_ change: (inout ClusterTask) -> Void) { state.withLock { change(&$0.status) } }

    // MARK: Progress

    /// Sets the progress.
    public func report(_ progress: JobProgress) { observe { progress } }

    /// Sets the function that returns the progress, and replaces the previous one.
    public func observe(_ source: @escaping @Sendable () async -> JobProgress) {
        state.withLock { if $0.result == nil { $0.progress = source } }
    }

    /// Returns the status with the current progress, rate and remaining time.
    public func status() async -> ClusterTask {
        let source = state.withLock { $0.progress }
        guard var progress = await source?() else { return summary }
        return state.withLock { state in
            guard state.status.outcome == nil else { return state.status }
            if progress.bytesPerSecond == nil, let bytes = progress.completedBytes {
                progress.bytesPerSecond = state.rate.add(bytes, at: began.duration(to: .now))
            }
            if state.canceledBy != nil { progress.step = "Canceling" }
            return progress.applied(to: state.status)
        }
    }

    // MARK: Cancellation

    /// Replaces the cancellation of the Swift task, for work that has its own protocol. The handler throws if it is too late.
    public func onCancel(_ handler: @escaping @Sendable () async throws(APIError) -> Void) { state.withLock { $0.cancelHandler = handler } }

    /// Handles the request of a user to cancel the job. It does not wait for the cleanup.
    public func requestCancellation(by user: String) async throws(APIError) {
        // One step, so that it cannot overlap with `refuseCancellation`.
        let handler = try state.withLock { state throws(APIError) in
            try state.status.requireCancelable()
            if state.cancelHandler == nil { state.canceledBy = state.canceledBy ?? user }
            return state.cancelHandler
        }
        if let handler { try await handler() } else { cancel(by: user) }
    }

    /// Marks the point of no return. Later requests to cancel the job fail with the reason.
    ///
    /// - Returns: False if a user has already canceled the job.
    public func refuseCancellation(because reason: String) -> Bool {
        state.withLock { state in
            if state.canceledBy == nil { (state.status.canCancel, state.status.cancelRefusal) = (false, reason) }
            return state.canceledBy == nil
        }
    }

    /// Cancels the work. If it then throws, the job reports who canceled it.
    public func cancel(by user: String) { stop { $0.canceledBy = $0.canceledBy ?? user } }

    /// Cancels the work on behalf of the cluster. The job keeps the error of the work.
    public func abort() { stop { $0.isMarkedCanceled = true } }

    /// Declares that the error of the work explains a cancellation, so that the job ends as canceled with that error.
    public func markCanceled() { state.withLock { $0.isMarkedCanceled = true } }

    func interrupt() { stop { $0.isInterrupted = true } }

    private func stop(_ change: (inout State) -> Void) {
        let work = state.withLock { state in
            if state.result == nil { change(&state) }
            return state.work
        }
        work?.cancel()
    }

    // MARK: Waiting

    /// Waits until the job has finished, the timeout has passed or the caller is canceled.
    public func wait(timeout: Duration? = nil) async {
        var observer: UUID?
        _ = await firstResult(within: timeout) { finish in observer = onFinish { finish(()) } }
        if let observer { state.withLock { $0.observers[observer] = nil } }
    }

    /// Waits until the job has finished, even if the caller is canceled.
    public func join() async { await state.withLock { $0.work }?.value }

    /// Waits for the result. If the caller is a job, it shows this job's progress, and canceling it cancels this job.
    ///
    /// - Parameter outlivesCaller: Whether the job continues if the caller is canceled for another reason.
    public func value<Value: Sendable>(as _: Value.Type = Value.self, outlivesCaller: Bool = true) async throws(APIError) -> Value {
        let parent = Self.current
        parent?.observe { await JobProgress(self.status()) }
        await wait()
        if let user = parent?.canceledBy {
            if summary.canCancel == true { cancel(by: user) }
            await join()
        } else if !outlivesCaller {
            if parent?.isInterrupted == true { interrupt() } else { abort() }
            await join()
        }
        guard let result else {
            throw APIError(.timeout, "The task \"\(summary.title)\" continues in the background. See: apus tasks", node: summary.node)
        }
        if summary.outcome == .cancelled { parent?.markCanceled() }
        let value = try result.get()
        if let problem = summary.problem { parent?.update { $0.problem = problem } }
        guard let typed = value as? Value else { preconditionFailure("\(summary.title) returns \(type(of: value)), not \(Value.self)") }
        return typed
    }

    /// Calls a function when the job has finished, or at once if it has.
    @discardableResult
    public func onFinish(_ observer: @escaping @Sendable () -> Void) -> UUID {
        let key = UUID()
        let isFinished = state.withLock { state in
            if state.result == nil { state.observers[key] = observer }
            return state.result != nil
        }
        if isFinished { observer() }
        return key
    }

    // MARK: Execution

    func launch(on node: NodeName?, _ work: @escaping @Sendable () async throws -> any Sendable) {
        state.withLock { state in
            state.status.node = state.status.node ?? node
            state.work = Task {
                do { self.finish(.success(try await Self.$inherited.withValue(self) { try await work() }), on: node) } catch {
                    // This error explains nothing, so the job reports who canceled it.
                    if error is CancellationError { self.state.withLock { if $0.canceledBy != nil { $0.isMarkedCanceled = false } } }
                    self.finish(.failure(error as? APIError ?? APIError(.failed, "\(error)", node: node)), on: node)
                }
            }
        }
    }

    private func finish(_ result: Result<any Sendable, APIError>, on node: NodeName?) {
        let observers = state.withLock { state in
            var isCanceled = state.canceledBy != nil || state.isMarkedCanceled
            state.result = result
            if case .failure(var error) = result {
                if error.code == .unreachable, !state.isMarkedCanceled {
                    // The cancellation might not have reached the node that does the work.
                    isCanceled = false
                } else if state.isInterrupted, state.canceledBy == nil {
                    (error, isCanceled) = (APIError(.failed, ClusterTask.interruption(on: node), node: node), false)
                } else if let user = state.canceledBy, !state.isMarkedCanceled {
                    error = APIError(.refused, "The task \"\(state.status.title)\" was canceled by \(user).", node: node)
                }
                (state.result, state.status.problem) = (.failure(error), error.message)
            }
            if state.status.outcome == nil {
                state.status.outcome = state.status.problem == nil ? .done : isCanceled ? .cancelled : .failed
                state.status.endedAt = Date()
            }
            (state.status.canCancel, state.status.cancelRefusal) = (false, nil)
            state.progress = nil
            state.cancelHandler = nil
            defer { state.observers = [:] }
            return Array(state.observers.values)
        }
        for observer in observers { observer() }
    }
}
