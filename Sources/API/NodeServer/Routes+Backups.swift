import ClusterAPI
import ClusterModel
import Hummingbird

/// Machines that are backed up by themselves.
extension Routes {
    func addBackupRoutes(to router: Router<APIContext>) {
        let (operations, machines, trail) = (node.replicated.backups, node.machines, trail)
        on(Endpoints.backUpCluster, router) { _, path in
            let backup = try await operations.backUpCluster()
            await trail.tookBackup(path.caller, from: path.address, path.logger)
            return backup
        }
        on(Endpoints.restoreCluster, router) { request, _ in try await operations.restoreCluster(request) }
        on(Endpoints.backupPlans, router) { _, _ in try await operations.backupPlans() }
        on(Endpoints.setBackupPlan, router) { request, _ in try await operations.setBackupPlan(request) }
        on(Endpoints.removeBackupPlan, router) { _, path in try await operations.removeBackupPlan(path.name()) }
        on(Endpoints.runBackupPlan, router) { _, path in try await operations.runBackupPlan(path.name()) }
        on(Endpoints.backupKey, router) { _, path in
            let key = try await operations.backupKey()
            await trail.tookBackupKey(path.caller, from: path.address, path.logger)
            return key
        }
        on(Endpoints.keptBackups, router) { _, path in try await operations.keptBackups(of: path.name()) }
        order(Endpoints.restoreBackup, router) { request, _ in
            try await operations.restoreBackup(request)
        } title: { request, _ in
            "Restoring \(request.machine) from a backup"
        } subject: { request, _ in
            (request.name ?? request.machine).rawValue
        }
        on(Endpoints.restoreFiles, router) { request, _ in try await operations.restoreFiles(request) }
        on(Endpoints.verifyBackup, router) { request, _ in try await operations.verifyBackup(request) }
        on(Endpoints.lastVerification, router) { _, path in try await operations.lastVerification(of: path.name()) }
        on(Endpoints.repositories, router) { _, _ in try await operations.repositories() }
        on(Endpoints.previewBackupPlan, router) { request, _ in try await operations.previewBackupPlan(request) }
        on(Endpoints.selectBackup, router) { selection, _ in try await operations.selectBackup(selection) }
        on(Endpoints.addRepository, router) { access, _ in try await operations.addRepository(access) }
        on(Endpoints.removeRepository, router) { request, _ in try await operations.removeRepository(request) }
        on(Endpoints.checkRepository, router) { request, _ in try await operations.checkRepository(request) }
        on(Endpoints.recoverCluster, router) { request, _ in try await operations.recoverCluster(request) }
        on(Endpoints.probeRepository, router) { access, _ in try await operations.probeRepository(access) }
        on(Endpoints.backUpByPlan, router) { _, path -> Void in
            try await machines.backUp(path.name(), by: path.name("plan"))
        }
    }
}
