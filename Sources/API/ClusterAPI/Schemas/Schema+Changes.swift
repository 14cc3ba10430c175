import ClusterModel

extension ClusterTask.Kind: Described {}
extension ClusterTask.Outcome: Described {}
extension ClusterTask: Described {}
extension ClusterChanges.Gone: Described { public static var schemaName: String? { "GoneFromCluster" } }
extension ClusterChanges: Described {}
extension PlanMigrationsRequest: Described {}
extension DestinationPlan: Described {}
