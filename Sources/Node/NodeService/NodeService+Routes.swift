import ClusterAPI
import ClusterAdmin
import ClusterModel
import ConnectionReset
import NodeContext
import NodeHost
import NodeMonitoring
import NodeStorage
import NodeUsers
import SiteLink
import VMBackup
import VMImporter
import VMReplication
import VMRuntime

extension NodeService {
    /// The endpoints of all components.
    package static let routes: [Route<NodeService>] = {
        var routes = [Route<NodeService>(Endpoints.membership) { service, _ in try await service.membership.membership() }]
        func add<Part>(_ added: [Route<Part>], _ part: @escaping @Sendable (NodeService) -> Part) {
            routes += Route.group(added, part)
        }
        add(MachineService.routes) { $0.machines }
        add(ImageLibrary.routes) { $0.machines.images }
        add(VolumeAllocator.routes) { $0.machines.allocator }
        add(MachineBackupService.routes) { $0.machineBackups }
        add(VolumeService.routes) { $0.volumes }
        add(MonitoringService.routes) { $0.monitoring }
        add(HostPackages.routes) { $0.packages }
        add(SupportService.routes) { $0.support }
        add(MembershipService.routes) { $0.membership }
        add(SetupService.routes) { $0.setup }
        add(PlacementService.routes) { $0.placement }
        add(ConnectionResetService.routes) { $0.connections }
        add(PairingService.routes) { $0.sites }
        add(UserService.routes) { $0.users }
        add(BackupService.routes) { $0.backups }
        add(ReplicationService.routes) { $0.replication }
        add(ImportService.routes) { $0.imports }
        add(NetworkService.routes) { $0.networkService }
        add(ObjectService.routes) { ObjectService(environment: $0.environment, context: $0.context) }
        add(FirewallService.routes) { $0.firewall }
        add(DeviceMappingService.routes) { $0.deviceMappings }
        add(ShareService.routes) { $0.shares }
        add(EncryptionService.routes) { $0.encryption }
        add(DeviceService.routes) { DeviceService(environment: $0.environment) }
        add(NotificationService.routes) { $0.notifications }
        return routes
    }()
}
