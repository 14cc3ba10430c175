import ClusterModel

extension ClusterTask.Kind: Described {}
extension ClusterTask.Outcome: Described {}
extension ClusterTask: Described {
    public static var notes: [String: Note] {
        [
            "id": "ID of the task, and of its migration, validation or cluster operation. For a VM creation, the ID of the VM.",
            "subject": "Name of the VM, node or cluster.",
            "node": "Node that runs the task.",
            "fraction": "Progress, from 0 to 1.",
            "operation": "Endpoint that starts such a task.",
            "remainingSeconds": "Estimated time until the current step completes.",
            "endedAt": "Absent while the task is in progress.",
            "requestedBy": "User who started the task. Empty if the cluster started it, and absent if unknown.",
        ]
    }
}

extension ClusterChanges.Gone: Described { public static var schemaName: String? { "GoneFromCluster" } }
extension ClusterChanges: Described { public static var notes: [String: Note] { ["gone": "Objects that no longer exist."] } }
extension PlanMigrationsRequest: Described {}
extension DestinationPlan: Described { public static var notes: [String: Note] { ["refusal": "Why no estimate is available."] } }
