import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import QEMU
import ServiceLifecycle
import SharedDisks
import ValidationReport

/// The node: all that it answers, and what it does by itself.
///
/// ``MachineService`` has the machines and migrations, ``MembershipService`` the node's part in its cluster; with a fixed list of nodes
/// there is ``FixedNodes`` instead.
public struct NodeService: NodePart, Service {
    public let configuration: NodeConfiguration
    package let machineService: MachineService
    /// nil with a fixed list of nodes.
    package let context: ClusterContext?
    package let storage: StorageAccess
    package let peers: Peers
    package let host: HostCapabilities
    package let otherWork = OtherWork()
    let cluster: any ClusterOperations
    /// The shared disks. Why they could not be read the log says.
    let disksSeen = Outlook<[SharedDiskStatus]>()
    private let membershipService: MembershipService?
    private let failover: FailoverCoordinator?
    private let heartbeat: HeartbeatSupervisor?
    private let notifier: Notifier?
    private let backups: BackupCoordinator?
    private let hypervisorMonitor: HypervisorMonitor
    private let volumeService: VolumeService

    /// - Parameter context: Lets the node be taken into a cluster; nil with a fixed list of nodes.
    /// - Throws: When the state folder cannot be used or QEMU cannot be asked what it offers.
    public init(configuration: NodeConfiguration, context: ClusterContext?, logger: Logger) async throws {
        self.configuration = configuration
        self.context = context
        let node = configuration.node
        // On a new host there is none. The machine user passes through it to its certificates.
        try FileManager.default.createDirectory(
            atPath: configuration.directories.state, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        peers = try Peers(configuration: configuration)
        host = try await HostCapabilities.find(configuration: configuration)
        hypervisorMonitor = HypervisorMonitor(hypervisor: host.hypervisor, node: node, context: context, logger: logger)
        let dataPath: (any DiskPath)?
        if let san = configuration.san, context != nil {
            dataPath = try DataPathProcess(san, node: node, runtime: configuration.directories.runtime, host: host, logger: logger)
        } else {
            // Without san: the host itself has the disks.
            dataPath = context == nil ? nil : KernelDiskPath(logger: logger)
        }
        storage = StorageAccess(
            configuration: configuration.san, node: node, authority: context == nil ? .records : .configuration, dataPath: dataPath,
            logger: logger)
        let registry: any MachineRegistry =
            if let context {
                ReplicatedOwnership(node: node, context: context, storage: storage, logger: logger)
            } else {
                DiskOwnership(node: node, storage: storage)
            }
        let watchdog = WatchdogProcess(context?.settings.watchdog, runtime: configuration.directories.runtime, logger: logger)
        var volumes: VolumeAccess?
        if let context { volumes = VolumeAccess(context: context, storage: storage, watchdog: watchdog, logger: logger) }
        machineService = try MachineService(
            configuration: configuration, storage: storage, volumes: volumes, registry: registry, peers: peers, host: host, logger: logger
        )
        volumeService = VolumeService(tools: machineService.tools, access: volumes)
        dataPath?.tell { [gate = machineService.tools.gate] in gate.changes.put(()) }
        guard let context, let volumes else {
            cluster = FixedNodes(configuration: configuration)
            membershipService = nil
            failover = nil
            heartbeat = nil
            notifier = nil
            backups = nil
            return
        }
        let membership = MembershipService(context: context, machines: machineService, watchdog: watchdog)
        let failover = FailoverCoordinator(context: context, machines: machineService, volumes: volumes)
        context.delegate.use(storage, machineService.tools.gate, failover)
        cluster = membership
        membershipService = membership
        self.failover = failover
        heartbeat = HeartbeatSupervisor(tools: machineService.tools, context: context, volumes: volumes)
        notifier = Notifier(context: context, logger: logger)
        backups = BackupCoordinator(context: context, machines: machineService)
        try await context.open(for: membership, machineGroup: host.machineUser.groupID, now: Date(), logger: logger)
    }

    /// What answers for it.
    public var parts: NodeParts { NodeParts(machines: machineService, cluster: cluster, service: self, volumes: volumeService) }

    /// Knows who may sign in at the console; nil with a fixed list of nodes, which has no users.
    public var signInAuthority: (any SignInAuthority)? { membershipService }

    /// Until cancelled. Machines go on running when it ends.
    public func run() async throws {
        try FileManager.default.createDirectory(atPath: configuration.directories.runtime, withIntermediateDirectories: true)
        await cancelWhenGracefulShutdown {
            // Nobody asks for what happens here.
            await Requester.$name.withValue(Requester.nobody) {
                await withTaskGroup(of: Void.self) { group in
                    group.addTask { await machineService.run() }
                    group.addTask { await storage.keepConnected() }
                    group.addTask { await (storage.dataPath as? KernelDiskPath)?.run() }
                    group.addTask { await membershipService?.run() }
                    group.addTask { await failover?.run() }
                    group.addTask { await heartbeat?.run() }
                    group.addTask { await notifier?.run() }
                    group.addTask { await backups?.run() }
                    group.addTask { await hypervisorMonitor.run() }
                    group.addTask { await volumeService.endInterruptedTransfers() }
                    await group.waitForAll()
                }
            }
        }
        await membershipService?.leaveWithHost()
        await disksSeen.close()
        await context?.close()
        await machineService.close()
        await storage.close()
        await peers.close()
    }
}

extension NodeConfiguration {
    /// The reports of validations that this node keeps.
    package var reports: ReportFolder { ReportFolder(directories.state + "/reports") }
}
