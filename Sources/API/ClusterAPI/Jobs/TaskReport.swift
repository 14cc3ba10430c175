import ClusterModel

/// A task with its result.
public struct TaskReport: Hashable, Described {
    /// The header with the task ID, in a request whose client chooses it, and in the response to a request that was a task.
    public static let idHeader = "Apus-Task"
    /// Like `Prefer: respond-async`, but nodes that cannot report the result later ignore it.
    public static let preference = "follow-task"

    /// The status and progress.
    public var task: ClusterTask
    /// Response to the request that started the task. Only the same user and administrators receive it.
    public var result: TaskResult?
    /// Error of the request that started the task. For older tasks, only task.problem is available.
    public var error: APIError?

    /// Creates a report.
    public init(task: ClusterTask, result: TaskResult? = nil, error: APIError? = nil) {
        self.task = task
        self.result = result
        self.error = error
    }

    /// Reports the current state of a job.
    public init(of job: Job) async throws(APIError) {
        self.init(task: await job.status())
        guard task.outcome != nil else { return }
        if case .failure(let failure)? = job.result { error = failure }
        if [.request, .recovery].contains(job.category), case .success(let value)? = job.result, let reply = value as? any Encodable {
            result = try TaskResult(reply)
        }
    }

    /// Returns the response to the request of a finished task, or throws its error.
    public func reply<Reply: Decodable>(as _: Reply.Type = Reply.self) throws(APIError) -> Reply {
        if let result { return try result.decoded(as: Reply.self) }
        guard task.outcome == .done else {
            throw error ?? APIError(task.outcome == .cancelled ? .refused : .failed, task.problem ?? "The task failed.", node: task.node)
        }
        if let none = NoContent() as? Reply { return none }
        throw APIError(.failed, "The task \"\(task.title)\" succeeded, but its response is no longer available.", node: task.node)
    }

    /// Descriptions for the OpenAPI document.
}

/// The JSON response of any endpoint.
public struct TaskResult: Hashable, Described {
    private let json: JSONValue

    /// Converts a response.
    public init(_ reply: some Encodable) throws(APIError) {
        do { json = try JSONValue(encoding: reply) } catch { throw APIError(.failed, "Cannot encode the result of the task: \(error)") }
    }

    /// Restores the response.
    public func decoded<Reply: Decodable>(as _: Reply.Type) throws(APIError) -> Reply {
        do { return try json.decoded(as: Reply.self) } catch {
            throw APIError(.failed, "Cannot decode the result of the task. Check that both sides run the same Apus version.")
        }
    }

    /// Responses are objects or lists of objects.
    public static var schema: Schema { .oneOf([.anyObject, .list(.anyObject)]) }
    public init(from decoder: any Decoder) throws { json = try JSONValue(from: decoder) }
    public func encode(to encoder: any Encoder) throws { try json.encode(to: encoder) }
}

extension TaskReport: Narrowed {
    /// The server decides who sees the task and its result, because users can always follow their own tasks.
    public func narrowed(to sight: MachineSight) -> TaskReport? {
        var seen = self
        seen.task.step = sight.text(task.step)
        seen.task.problem = sight.text(task.problem)
        seen.error = error.map { APIError($0.code, sight.text($0.message), node: $0.node) }
        seen.error?.losses = error?.losses?.filter { $0.vm.map { sight.sees($0) } ?? false }
        return seen
    }
}
