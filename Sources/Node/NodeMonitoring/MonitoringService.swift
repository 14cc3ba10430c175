import ClusterAPI
import ClusterModel
import ClusterRules
import Membership
import NodeContext
import NodeStorage
import QEMU
import VMMigration
import VMRuntime

/// Reports load, load history, capacity forecasts, Prometheus metrics and the task list.
package struct MonitoringService: NodeComponent {
    package let environment: NodeEnvironment
    let context: ClusterContext
    let machines: MachineService
    let storage: StorageAccess
    let sampler: ClusterLoads
    let taskLog: TaskLog
    let auditLog: AuditLog
    let peerTasks = PeerTasks()
    /// The last inventory of the shared disks. The storage layer logs why it cannot be read.
    let disksSeen = RefreshingCache<[SharedDiskStatus]>()
    private let clusterStatus: @Sendable () async throws -> ClusterStatusReport
    private let replicas: @Sendable () async -> [ReplicaStatus]
    private let hypervisor: Hypervisor

    package init(
        environment: NodeEnvironment, context: ClusterContext, clusterStatus: @escaping @Sendable () async throws -> ClusterStatusReport,
        replicas: @escaping @Sendable () async -> [ReplicaStatus], machines: MachineService, storage: StorageAccess, hypervisor: Hypervisor
    ) {
        self.environment = environment
        self.context = context
        self.clusterStatus = clusterStatus
        self.replicas = replicas
        self.machines = machines
        self.storage = storage
        self.hypervisor = hypervisor
        sampler = ClusterLoads(environment: environment, machines: machines, storage: storage)
        let configuration = environment.configuration
        taskLog = TaskLog(path: configuration.directories.state + "/tasks.json", node: configuration.node, logger: environment.logger)
        auditLog = AuditLog(path: configuration.directories.state + "/audit.log", node: configuration.node, logger: environment.logger)
        recoverTasks()
    }

    /// Measures the load and records tasks until it is canceled.
    package func run() async {
        async let recording: Void = recordTasks()
        await sampler.measureForever()
        await recording
    }

    /// Cancels queries that are still running.
    package func close() async {
        for category in [Job.Category.recovery, .background] { await jobs.stop(category) }
        await disksSeen.close()
        await sampler.close()
        await toItsEnd { await auditLog.flush() }
    }

    public func load() async throws(APIError) -> NodeLoad { try await sampler.own().load }
    public func loads() async throws(APIError) -> [NodeLoad] { await sampler.all() }

    public func metrics() async throws(APIError) -> MetricsPage {
        let node = configuration.node
        // A node that is no member now, or not yet, has no report, and the rest to tell all the same.
        let report = try? await clusterStatus()
        let state = await registry.state
        var metrics = NodeMetrics(node: node, version: ApusVersion.current)
        if context.member != nil { (metrics.isOpen, metrics.isIsolated) = (report?.isOpen ?? false, gate.isIsolated) }
        metrics.load = try? await sampler.own()
        // Its source tells of one that is on its way here.
        metrics.machines = try await machines.ownMachines().filter { $0.state != .incoming }
        metrics.replicas = await replicas()
        metrics.isKVMWorking = hypervisor.status.isKVMWorking
        metrics.dataPath = storage.status
        metrics.volumes = state?.volumes ?? [:]
        metrics.backends = environment.backendHealth.conditions
        metrics.backendAvailableBytes = environment.backendHealth.readings.compactMapValues(\.availableBytes)
        metrics.migrations = machines.migrationHistory.endings
        metrics.lastBlackoutMilliseconds = machines.migrationHistory.records().lazy.compactMap(\.blackoutMilliseconds).first
        if isTellingOfAll(report) {
            await disksSeen.renew(after: .seconds(60)) { [storage] _ in try? await storage.inventory() }
            metrics.cluster = .init(
                report: report, machines: state?.machines.mapValues(\.desired) ?? [:], backups: state?.lastBackups ?? [:],
                disks: await disksSeen.known?.map { state?.annotatedWithUsage($0) ?? $0 }, rehearsals: state?.rehearsals?.records ?? [])
            metrics.cluster?.diskAge = await disksSeen.age ?? .zero
        }
        return metrics.page
    }

    /// The coordinator does. One that is cut off may still take itself for it, so it needs quorum too.
    private func isTellingOfAll(_ report: ClusterStatusReport?) -> Bool {
        guard let report, report.isOpen else { return false }
        return report.nodes.contains { $0.isCoordinator && $0.name == configuration.node }
    }
}
