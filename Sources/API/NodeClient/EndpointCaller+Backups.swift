import ClusterAPI
import ClusterModel

extension NodeClient {
    public func backupPlans() async throws(APIError) -> [BackupPlanStatus] { try await call(Endpoints.backupPlans) }
    public func setBackupPlan(_ request: SetBackupPlanRequest) async throws(APIError) -> [BackupPlanStatus] {
        try await call(Endpoints.setBackupPlan, body: request)
    }
    public func removeBackupPlan(_ name: BackupPlanName) async throws(APIError) -> [BackupPlanStatus] {
        try await call(Endpoints.removeBackupPlan, name.rawValue)
    }
    public func runBackupPlan(_ name: BackupPlanName) async throws(APIError) -> [BackupPlanStatus] {
        try await call(Endpoints.runBackupPlan, name.rawValue)
    }
    public func backupKey() async throws(APIError) -> BackupKey { try await call(Endpoints.backupKey) }
    public func keptBackups(of machine: VMName) async throws(APIError) -> [KeptBackup] {
        try await call(Endpoints.keptBackups, machine.rawValue)
    }
    public func restoreBackup(_ request: RestoreBackupRequest) async throws(APIError) -> VMStatus {
        try await call(Endpoints.restoreBackup, body: request)
    }
    public func restoreFiles(_ request: RestoreFilesRequest) async throws(APIError) -> RestoredFiles {
        try await call(Endpoints.restoreFiles, body: request)
    }
    public func verifyBackup(_ request: VerifyBackupRequest) async throws(APIError) -> BackupVerification {
        try await call(Endpoints.verifyBackup, body: request)
    }
    public func lastVerification(of machine: VMName) async throws(APIError) -> BackupVerification {
        try await call(Endpoints.lastVerification, machine.rawValue)
    }
    /// Calls ``Endpoints/repositories``.
    public func repositories() async throws(APIError) -> [RepositoryStatus] { try await call(Endpoints.repositories) }
    /// Calls ``Endpoints/previewBackupPlan``.
    public func previewBackupPlan(_ request: SetBackupPlanRequest) async throws(APIError) -> BackupPlanPreview {
        try await call(Endpoints.previewBackupPlan, body: request)
    }
    /// Calls ``Endpoints/selectBackup``.
    public func selectBackup(_ selection: BackupSelection) async throws(APIError) -> KeptBackup {
        try await call(Endpoints.selectBackup, body: selection)
    }
    /// Calls ``Endpoints/addRepository``.
    public func addRepository(_ access: RepositoryAccess) async throws(APIError) -> RepositoryStatus {
        try await call(Endpoints.addRepository, body: access)
    }
    /// Calls ``Endpoints/removeRepository``.
    public func removeRepository(_ request: RemoveRepositoryRequest) async throws(APIError) -> [RepositoryStatus] {
        try await call(Endpoints.removeRepository, body: request)
    }
    /// Calls ``Endpoints/checkRepository``.
    public func checkRepository(_ request: CheckRepositoryRequest) async throws(APIError) -> RepositoryStatus {
        try await call(Endpoints.checkRepository, body: request)
    }
    /// Calls ``Endpoints/recoverCluster``.
    public func recoverCluster(_ request: RecoverClusterRequest) async throws(APIError) -> ClusterChange {
        try await call(Endpoints.recoverCluster, body: request)
    }
    /// Calls ``Endpoints/probeRepository``.
    public func probeRepository(_ access: RepositoryAccess) async throws(APIError) -> RepositoryProbe {
        try await call(Endpoints.probeRepository, body: access)
    }
    public func backUp(_ machine: VMName, by plan: BackupPlanName) async throws(APIError) {
        _ = try await call(Endpoints.backUpByPlan, machine.rawValue, plan.rawValue)
    }
}
