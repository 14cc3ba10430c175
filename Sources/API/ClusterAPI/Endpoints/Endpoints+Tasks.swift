extension Endpoints {
    /// `apus tasks`.
    public static let taskHistory = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/task-history", "List the running and stored tasks of all nodes, newest first", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(15))
    /// One node's part of ``taskHistory``.
    public static let ownTaskHistory = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/peer/task-history", "List the running and stored tasks of this node", for: .peers, deadline: .seconds(5))

    /// `apus task show`. Any node finds the task.
    public static let task = Endpoint<NoContent, TaskReport>(
        .get, "/v1/tasks/{id}", "Get the progress or result of a task", for: .operators, allowsTagLimitedUsers: true, deadline: .seconds(30)
    )
    /// `apus task follow`. Repeat the request until the task has an outcome.
    public static let waitForTask = Endpoint<NoContent, TaskReport>(
        .get, "/v1/tasks/{id}/wait", "Wait up to one second for a task, and get its progress or result", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(30))
    /// `apus task cancel`. It responds before the cleanup has finished.
    public static let cancelTask = Endpoint<NoContent, NoContent>(
        .delete, "/v1/tasks/{id}", "Cancel a task (also requires the role for its operation)", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(60))
    /// One node's part of ``task``.
    public static let ownTask = Endpoint<NoContent, TaskReport>(
        .get, "/v1/peer/tasks/{id}", "Get a task of this node", for: .peers, deadline: .seconds(5))
    /// One node's part of ``waitForTask``.
    public static let waitForOwnTask = Endpoint<NoContent, TaskReport>(
        .get, "/v1/peer/tasks/{id}/wait", "Wait up to one second for a task of this node", for: .peers, deadline: .seconds(10))
    /// One node's part of ``cancelTask``.
    public static let cancelOwnTask = Endpoint<NoContent, NoContent>(
        .delete, "/v1/peer/tasks/{id}", "Cancel a task of this node", for: .peers, deadline: .seconds(30))
}
