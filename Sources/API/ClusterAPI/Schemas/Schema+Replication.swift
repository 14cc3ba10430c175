import ClusterModel

extension SiteName: Described { public static var schema: Schema { .operatorName } }
extension ReplicationRole: Described {}
extension ReplicationHealth: Described {}
extension VMSelection: Described {}
extension ReplicationSettings: Described {}
extension ReplicationOptions: Described {}
extension ReplicationProgress: Described {}
extension RecoveryPoint: Described {}
extension UncommittedFailover: Described {}
extension RelocatedVM: Described {}
extension ReplicationSummary: Described {}
extension ReplicaStatus: Described {}
