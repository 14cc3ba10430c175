import ClusterModel

extension Endpoints {
    /// `apus replica list`.
    public static let replicas = Endpoint<NoContent, [ReplicaStatus]>(
        .get, "/v1/replicas", "List the replicated VMs with their roles and lag", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(15))
    /// `apus replica list`.
    public static let replicationRules = Endpoint<NoContent, [ReplicationRuleStatus]>(
        .get, "/v1/replicas/rules", "List the tags whose VMs are replicated automatically", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(10))
    /// `apus replica add`.
    public static let addReplicas = Endpoint<AddReplicasRequest, [ReplicaStatus]>(
        .post, "/v1/replicas", "Replicate VMs to another site, or change their replication settings", for: .operators,
        role: .administrator, deadline: .seconds(45), isRepeatable: true)
    /// `apus replica remove`. The reply lists the affected VMs as they were before.
    public static let removeReplicas = Endpoint<RemoveReplicasRequest, [ReplicaStatus]>(
        .post, "/v1/replicas/remove", "Stop the replication of VMs, or delete their replicas at this site", for: .operators,
        role: .administrator, deadline: .seconds(600), task: { request, _ in "Removing the replication of \(request.selection)" })
    /// `apus replica points`.
    public static let recoveryPoints = Endpoint<NoContent, [RecoveryPoint]>(
        .get, "/v1/machines/{name}/recovery-points", "List the recovery points of a replicated VM, newest first", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60))
    /// `apus replica points --delete`.
    public static let deleteRecoveryPoint = Endpoint<NoContent, NoContent>(
        .delete, "/v1/machines/{name}/recovery-points/{point}", "Delete a pinned recovery point of a VM", for: .operators,
        role: .administrator, deadline: .seconds(600), task: { "Deleting a recovery point of \($1)" })
    /// `apus replica sync`.
    public static let syncReplica = Endpoint<NoContent, ReplicaSyncResult>(
        .post, "/v1/machines/{name}/replicate", "Replicate a VM now, and wait for the new recovery point", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(7 * 86_400), isCancelable: true, task: { "Replicating \($1)" })
    /// `apus replica sync --app-consistent`. It fails if the new point is only crash-consistent.
    public static let syncConsistentReplica = Endpoint<NoContent, ReplicaSyncResult>(
        .post, "/v1/machines/{name}/replicate/consistent", "Create an application-consistent recovery point of a VM now", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(7 * 86_400), isCancelable: true, task: { "Replicating \($1)" })
    /// The part of ``replicas`` that one node knows.
    public static let ownReplicas = Endpoint<NoContent, [ReplicaStatus]>(
        .get, "/v1/peer/replicas", "List the replicated VMs that this node owns", for: .peers, deadline: .seconds(5))
}
