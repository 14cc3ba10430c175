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
        var routes = [Route<NodeService>(Endpoints.membership) { service, _ in try await service.membership() }]
        func add<Part>(_ added: [Route<Part>], _ part: @escaping @Sendable (NodeService) throws -> Part) {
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
        add(MembershipService.routes) { try $0.requireCluster().membership }
        add(SetupService.routes) { try $0.requireCluster().setup }
        add(PlacementService.routes) { try $0.requireCluster().placement }
        add(ProtectionMonitor.routes) { try $0.requireCluster().protection }
        add(ConnectionResetService.routes) { try $0.requireCluster().connections }
        add(PairingService.routes) { try $0.requireCluster().sites }
        add(UserService.routes) { try $0.requireCluster().users }
        add(BackupService.routes) { try $0.requireCluster().backups }
        add(ReplicationService.routes) { try $0.requireCluster().replication }
        add(ImportService.routes) { try $0.requireCluster().imports }
        add(NetworkService.routes) { try $0.requireCluster().networks }
        add(FirewallService.routes) { try $0.requireCluster().firewall }
        add(DeviceMappingService.routes) { try $0.requireCluster().deviceMappings }
        add(ShareService.routes) { try $0.requireCluster().shares }
        add(EncryptionService.routes) { try $0.requireCluster().encryption }
        add(DeviceService.routes) { DeviceService(environment: $0.environment) }
        add(NotificationService.routes) { try $0.requireCluster().notifications }
        return routes
    }()

    /// Rejects the request on a node with a fixed list of nodes, which has no replicated configuration.
    private func requireCluster() throws(APIError) -> ClusterComponents {
        if let cluster { return cluster }
        let node = environment.configuration.node
        throw APIError(
            .refused,
            "\(node) has a fixed list of nodes in its node.yaml. To create a cluster with a replicated configuration, remove "
                + "cluster: and nodes:, set addresses:, and restart apusd.", node: node)
    }

    private func membership() async throws(APIError) -> Membership {
        if let cluster { return try await cluster.membership.membership() }
        return Membership(
            node: environment.configuration.node, state: .fixed, cluster: environment.configuration.cluster, clusterID: nil,
            note: "The nodes are listed in node.yaml. There is no replicated configuration.")
    }
}
