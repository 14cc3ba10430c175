import ClusterAPI
import ClusterModel
import NodeContext
import NodeHost
import NodeStorage
import VMRuntime

/// Answers requests about backup plans, repositories, restores and configuration backups, and runs the plans while this node leads.
package struct BackupService: ClusterComponent, StorageComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    let machines: MachineService
    let verifier: BackupVerifier
    let fileRestorer: FileRestorer
    let browser: BackupBrowser
    let downloads: DownloadStore
    let checker: RepositoryChecker
    package let storage: StorageAccess
    private let volumes: VolumeAccess

    package init(
        environment: NodeEnvironment, context: ClusterContext, machines: MachineService, host: HostCapabilities, storage: StorageAccess,
        volumes: VolumeAccess
    ) {
        self.environment = environment
        self.context = context
        self.machines = machines
        self.storage = storage
        self.volumes = volumes
        verifier = BackupVerifier(environment: environment, host: host, storage: storage) { try await machines.memory().available }
        fileRestorer = FileRestorer(environment: environment, host: host)
        browser = BackupBrowser(environment: environment, host: host)
        downloads = DownloadStore(directory: environment.configuration.directories.state + "/downloads", logger: environment.logger)
        checker = RepositoryChecker(environment: environment)
    }

    /// Runs until it is canceled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await verifier.clearAway() }
            group.addTask { await downloads.run() }
            group.addTask { await browser.sessions.run() }
            let jobs = RepositoryJobs(machines: MachineBackupService(machines: machines), verifier: verifier, checker: checker)
            group.addTask { await BackupCoordinator(log: context, jobs: jobs, clock: SystemClock(), logger: logger).run() }
        }
    }

    func restoration(of file: ClusterBackupFile, startsMachines: Bool) -> ClusterRestoration {
        ClusterRestoration(
            environment: environment, file: file, startsMachines: startsMachines, machines: machines, storage: storage, volumes: volumes,
            requester: requester)
    }
}
