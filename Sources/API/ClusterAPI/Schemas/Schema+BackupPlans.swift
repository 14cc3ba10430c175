import ClusterModel

extension BackupPlanName: Described { public static var schema: Schema { .operatorName } }
extension BackupPlan: Described {}
extension BackupRetention: Described {}
extension SetBackupPlanRequest: Described {}
extension BackupLogin: Described {}
extension S3Settings: Described {}
extension S3Settings.BucketLookup: Described {}
extension BackupOrigin: Described {}
extension BackupKey: Described {}
extension BackupPlanStatus: Described {}
extension BackupPlanStatus.Run: Described {}
extension BackupPlanStatus.Machine: Described {}
extension KeptBackup: Described {}
extension RestoreBackupRequest: Described {}
extension RestoreFilesRequest: Described {}
extension RestoredFiles: Described {}
extension VerifyBackupRequest: Described {}
extension BackupVerification: Described {}
extension BackupPlanPreview: Described {}
extension ProtectionImpactRequest: Described {}
extension ProtectionImpact: Described {}
extension BackupSelection: Described {}
extension RepositoryStatus: Described {}
extension RepositoryStatus.Damaged: Described {}
extension RepositoryAccess: Described {}
extension RepositoryProbe: Described {}
extension RemoveRepositoryRequest: Described {}
extension CheckRepositoryRequest: Described {}
extension RecoverClusterRequest: Described {}
