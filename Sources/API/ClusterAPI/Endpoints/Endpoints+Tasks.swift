extension Endpoints {
    /// `apus tasks`.
    public static let taskHistory = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/task-history", "List the running and stored tasks of all nodes, newest first", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(15))
    /// One node's part of ``taskHistory``.
    public static let ownTaskHistory = Endpoint<NoContent, [ClusterTask]>(
        .get, "/v1/peer/task-history", "List the running and stored tasks of this node", for: .peers, deadline: .seconds(5))
}
