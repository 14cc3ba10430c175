extension ClusterChanges.Gone: Described { public static var schemaName: String? { "GoneFromCluster" } }
