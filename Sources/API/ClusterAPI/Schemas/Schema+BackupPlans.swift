import ClusterModel

extension BackupPlanName: Described { public static var schema: Schema { .operatorName } }
extension BackupPlan: Described {}
extension BackupRetention: Described {}
extension BackupLogin: Described {}
extension S3Settings: Described {}
extension S3Settings.BucketLookup: Described {}
extension BackupOrigin: Described {}
extension ProtectionImpactRequest: Described {}
extension ProtectionImpact: Described {}
