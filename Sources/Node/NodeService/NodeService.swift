import ClusterAPI
import ClusterAdmin
import ClusterModel
import ConnectionReset
import Executors
import Failover
import Foundation
import Logging
import Membership
import NodeContext
import NodeHost
import NodeMonitoring
import NodeStorage
import NodeUsers
import QEMU
import ServiceLifecycle
import SharedDisks
import SiteLink
import VMBackup
import VMImporter
import VMReplication
import VMRuntime

/// Creates the components of a node, connects them, and runs their background tasks.
public struct NodeService: Service {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    package let storage: StorageAccess
    package let host: HostCapabilities
    package let networks: HostNetworks
    let machines: MachineService
    let machineBackups: MachineBackupService
    let volumes: VolumeService
    private let volumeMonitor: VolumeMonitor
    let monitoring: MonitoringService
    let packages: HostPackages
    let support: SupportService
    private let hypervisorMonitor: HypervisorMonitor
    let membership: MembershipService
    let sites: PairingService
    let users: UserService
    let backups: BackupService
    let replication: ReplicationService
    let networkService: NetworkService
    let firewall: FirewallService
    let deviceMappings: DeviceMappingService
    let shares: ShareService
    let encryption: EncryptionService
    let notifications: NotificationService
    let placement: PlacementService
    let protection: ProtectionMonitor
    private let condition: ConditionMonitor
    private let heartbeat: HeartbeatSupervisor
    private let failover: FailoverCoordinator
    private let notifier: Notifier
    let imports: ImportService
    let connections: ConnectionResetService
    let setup: SetupService

    /// - Throws: If the state directory cannot be used, or QEMU cannot be probed.
    public init(configuration: NodeSettings, context: ClusterContext, logger: Logger) async throws {
        self.context = context
        let (node, runtime) = (configuration.node, configuration.directories.runtime)
        // A new host has no state directory. QEMU's user must be able to traverse it to read its certificates.
        try FileManager.default.createDirectory(
            atPath: configuration.directories.state, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        try StateMigrations.run(for: context.settings, logger: logger)
        let member = try context.folder.member()
        let peers = try Peers(
            configuration: configuration, cluster: member?.cluster.rawValue ?? "", nodes: member?.nodes ?? [configuration.ownAddress])
        host = try await HostCapabilities.find(configuration: configuration)
        hypervisorMonitor = HypervisorMonitor(hypervisor: host.hypervisor, node: node, context: context, logger: logger)
        let watchdog = WatchdogProcess(context.settings.watchdog, runtime: runtime, logger: logger)
        try watchdog.clearCleanStop()

        // Without `san:` in node.yaml, the host's kernel provides the SAN's disks, if there are any.
        let dataPath: any DiskPath =
            if let san = configuration.san {
                try DataPathProcess(san, node: node, runtime: runtime, host: host, logger: logger)
            } else {
                KernelDiskPath(logger: logger)
            }
        let volumeGuard = VolumeGuard.following(context)
        storage = StorageAccess(
            configuration: configuration.san, node: node, dataPath: dataPath,
            backends: try BackendPaths(
                node: node, runtime: runtime, context: context, host: host, volumeGuard: volumeGuard, logger: logger),
            volumeGuard: volumeGuard, logger: logger)
        let registry = ReplicatedOwnership(node: node, context: context, storage: storage, logger: logger)
        await storage.attach(to: registry)
        let access = VolumeAccess(context: context, storage: storage, watchdog: watchdog, logger: logger)
        environment = NodeEnvironment(configuration: configuration, registry: registry, peers: peers, logger: logger)
        storage.onFenceChange { [gate = environment.gate] in gate.changes.put(()) }
        networks = HostNetworks(configuration: configuration, registry: registry, logger: logger)
        let siteState = SiteState()
        machines = try MachineService(
            environment: environment, storage: storage, volumes: access, host: host, networks: networks, secondSite: siteState)
        machineBackups = MachineBackupService(machines: machines)
        volumes = VolumeService(environment: environment, storage: storage, access: access, machines: machines)
        volumeMonitor = VolumeMonitor(environment: environment, storage: storage)

        backups = BackupService(
            environment: environment, context: context, machines: machines, host: host, storage: storage, volumes: access)
        replication = ReplicationService(environment: environment, context: context, machines: machines, state: siteState)
        protection = ProtectionMonitor(environment: environment, context: context, machines: machines) { [replication] in
            await replication.statuses(in: $0)
        }
        membership = MembershipService(
            environment: environment, context: context, machines: machines, storage: storage, backups: backups,
            volumeMonitor: volumeMonitor, protection: protection, watchdog: watchdog, machineGroup: host.machineUser.groupID)
        users = UserService(environment: environment, context: context)
        sites = PairingService(environment: environment, context: context, handlers: replication.siteHandlers)
        networkService = NetworkService(environment: environment, context: context, host: networks, storage: storage, machines: machines)
        firewall = FirewallService(environment: environment, context: context)
        deviceMappings = DeviceMappingService(environment: environment, context: context, machines: machines)
        shares = ShareService(environment: environment, context: context)
        encryption = EncryptionService(environment: environment, context: context)
        notifications = NotificationService(environment: environment, context: context)
        placement = PlacementService(environment: environment, machines: machines)
        condition = ConditionMonitor(environment: environment, context: context, storage: storage, volumes: access, host: host)
        heartbeat = HeartbeatSupervisor(
            environment: environment, context: context, heartbeat: machines.tools.heartbeat, machines: machines, storage: storage,
            volumes: access)
        failover = FailoverCoordinator(
            environment: environment, context: context, machines: machines, storage: storage, volumes: access,
            followMigration: { [machines] in try await machines.followMigration($0) },
            replaceQEMU: { [machines] (name) async throws(APIError) in try await machines.replaceQEMU(of: name) })
        notifier = Notifier(context: context, logger: logger)
        imports = try ImportService(machines: machines)
        connections = ConnectionResetService(machines: machines)
        setup = SetupService(environment: environment, context: context, membership: membership, volumes: volumes)
        context.delegate.use(storage, environment.gate)
        try await context.open(for: membership, machineGroup: host.machineUser.groupID, now: Date(), logger: logger)
        monitoring = MonitoringService(
            environment: environment, context: context, clusterStatus: { [membership] in try await membership.clusterStatus() },
            replicas: { [replication] in await replication.ownStatuses() }, machines: machines, storage: storage,
            hypervisor: host.hypervisor)
        packages = HostPackages(configuration)
        support = SupportService(environment: environment)
        await membership.useCapacityForecast { [monitoring] in try await monitoring.capacity() }
    }

    /// The VMs and disks of this node, for validation.
    package var machineOperations: any MachineOperations { machines }

    /// Authenticates users of the web console.
    public var signInAuthority: any SignInAuthority { users }

    /// Adds a record to the audit log of this node.
    public func audit(_ record: AuditRecord) { monitoring.audit(record) }

    /// Runs until it is canceled. VMs keep running afterward.
    ///
    /// - Throws: ``UpgradeRefusal`` if the other nodes run a release that this one does not support.
    public func run() async throws {
        try FileManager.default.createDirectory(atPath: environment.configuration.directories.runtime, withIntermediateDirectories: true)
        let refusal = await cancelWhenGracefulShutdown {
            // Background tasks act for no user.
            await Requester.$name.withValue(Requester.nobody) { await runComponents() }
        }
        await membership.leaveWithHost()
        await monitoring.close()
        await environment.jobs.stop(.clusterChange)
        await context.close()
        await machines.close()
        await membership.releaseWatchdogForShutdown()
        await storage.close()
        await environment.peers.close()
        if let refusal { throw refusal }
    }

    /// Runs the background tasks until they are canceled, or until the node refuses to run beside an outdated node.
    private func runComponents() async -> UpgradeRefusal? {
        await withTaskGroup(of: Void.self, returning: UpgradeRefusal?.self) { group in
            group.addTask { await membership.run() }
            if let refusal = await LevelGate(context: context, logger: environment.logger).wait() {
                group.cancelAll()
                return refusal
            }
            guard !Task.isCancelled else { return nil }
            let balancer = LoadBalancer(log: context, machines: machines, logger: environment.logger) { try await monitoring.loads() }
            group.addTask { await machines.run() }
            group.addTask { await machineBackups.endInterruptedBackups() }
            group.addTask { await networks.run() }
            group.addTask { await storage.keepConnected() }
            group.addTask { await (storage.dataPath as? KernelDiskPath)?.run() }
            group.addTask { await volumeMonitor.run() }
            group.addTask { await volumes.endInterruptedTransfers() }
            group.addTask { await volumes.maintainLeases() }
            group.addTask { await hypervisorMonitor.run() }
            group.addTask { await monitoring.run() }
            group.addTask { await heartbeat.run() }
            group.addTask { await OwnerRecorder(environment: environment, storage: storage).run() }
            group.addTask { await FixedListImport(environment: environment, storage: storage).run() }
            group.addTask { await balancer.run() }
            group.addTask { await users.run() }
            group.addTask { await sites.run() }
            group.addTask { await shares.run() }
            group.addTask { await backups.run() }
            group.addTask { await imports.run() }
            group.addTask { await replication.run() }
            group.addTask { await condition.run() }
            group.addTask { await failover.run() }
            group.addTask { await connections.run() }
            group.addTask { await notifier.run() }
            group.addTask { await protection.run() }
            return nil
        }
    }
}

extension MachineService: LocalGuests {}
