import ClusterAPI
import ClusterModel
import Executors
import FenceAgents
import Foundation
import NodeClient
import NodeContext
import NodeHost
import NodeStorage

extension FailoverCoordinator {
    /// Returns the stream of statuses of a migration.
    package typealias MigrationStream = @Sendable (UUID) async throws -> AsyncThrowingStream<MigrationStatus, any Error>

    /// Replaces the QEMU process of a VM.
    package typealias ReplaceQEMU = @Sendable (VMName) async throws(APIError) -> Void

    /// Creates a coordinator that acts on the real cluster.
    ///
    /// - Parameters:
    ///   - machines: The VM operations of this node.
    ///   - followMigration: Streams the status of an outgoing migration of this node.
    ///   - replaceQEMU: Acts on the VMs of this node.
    package init(
        environment: NodeEnvironment, context: ClusterContext, machines: any MachineOperations, storage: StorageAccess,
        volumes: VolumeAccess, followMigration: @escaping MigrationStream, replaceQEMU: @escaping ReplaceQEMU
    ) {
        self.init(
            node: environment.configuration.node, log: context, changes: context.delegate.placementChanges,
            nodes: APINodes(environment: environment, local: machines, followLocal: followMigration, replaceLocal: replaceQEMU),
            devices: HostDevices(environment: environment, storage: storage, volumes: volumes),
            heartbeats: HeartbeatMonitor(
                context: context, storage: storage, peerLease: PeerLeaseRenewal(environment: environment, engine: context.engine),
                logger: environment.logger), clock: SystemClock(),
            logger: environment.logger, polledFacts: environment.polledFacts, backendHealth: environment.backendHealth)
    }
}

/// Reaches other nodes through the API, and this node directly.
private struct APINodes: ClusterNodes, NodeComponent {
    let environment: NodeEnvironment
    let local: any MachineOperations
    let followLocal: FailoverCoordinator.MigrationStream
    let replaceLocal: FailoverCoordinator.ReplaceQEMU

    func facts(of node: NodeName) async throws(APIError) -> NodeFacts { try await operations(of: node, seconds: 2).facts() }
    func machines(on node: NodeName) async throws(APIError) -> [VMStatus] { try await operations(of: node).ownMachines() }
    func migrations(from node: NodeName) async throws(APIError) -> [MigrationStatus] { try await operations(of: node).ownMigrations() }
    func waitForMigrations(_ ids: [UUID], from name: NodeName, within timeout: Duration) async throws(APIError) {
        let peer = name == node ? nil : try client(of: name, seconds: 5)
        do {
            try await withTimeout(timeout) {
                for id in ids {
                    let statuses = if let peer { try await peer.followMigration(id) } else { try await followLocal(id) }
                    _ = try await statuses.first { $0.record != nil }
                }
            }
        } catch { throw error as? APIError ?? self.error(.unreachable, "Cannot follow the migrations of \(name): \(error)") }
    }
    func tasks(of name: NodeName) async throws(APIError) -> [ClusterTask] {
        if name == node { return await environment.jobs.tasks() }
        return try await client(of: name, seconds: 5).call(Endpoints.ownTasks)
    }
    func startMigration(_ order: MigrationOrder, on node: NodeName) async throws(APIError) {
        _ = try await operations(of: node).startMigration(order)
    }
    func fence(_ order: FenceOrder, through node: NodeName) async throws(APIError) -> String {
        try await operations(of: node, seconds: 8).fence(order).proof
    }
    func hostUpdate(of node: NodeName) async throws(APIError) -> HostUpdate { try await host(of: node).hostUpdate() }
    func perform(_ work: HostWork, on node: NodeName) async throws(APIError) { try await host(of: node).work(work) }
    func replaceQEMU(of vm: VMName, on name: NodeName) async throws(APIError) {
        if name == node { return try await replaceLocal(vm) }
        _ = try await client(of: name, seconds: 36_000).call(Endpoints.replaceQEMU, vm)
    }

    private func operations(of name: NodeName, seconds: Int = 5) throws(APIError) -> any MachineOperations {
        if name == node { local } else { try client(of: name, seconds: seconds) }
    }

    private func host(of name: NodeName) throws(APIError) -> any HostOperations {
        if name == node { HostPackages(configuration) } else { try client(of: name, seconds: 10) }
    }

    private func client(of name: NodeName, seconds: Int) throws(APIError) -> NodeClient {
        guard let client = peers.client(of: name, waiting: .seconds(seconds)) else {
            throw error(.unreachable, "The address of \(name) is not known yet.")
        }
        return client
    }
}

private struct HostDevices: FencingDevices {
    let environment: NodeEnvironment
    let storage: StorageAccess
    let volumes: VolumeAccess

    func removeRegistration(_ order: FenceOrder) async throws -> String { try await volumes.fence(order) }
    func reserveVolumes() async throws -> [String: String] { try await volumes.reserve() }
    func isConnected(to disk: DiskID) async -> Bool { await storage.connectedDisk(disk) != nil }

    func powerOff(_ device: FenceDevice) async throws {
        let state = await environment.registry.state
        func record(_ succeeded: Bool) {
            guard let state, !Task.isCancelled else { return }
            for node in state.nodes.values where node.fenceDevice == device {
                environment.fenceDevices.record(succeeded, for: node, in: state)
            }
        }
        do { try await FenceAgent(device.agent).switchOff(at: device) } catch {
            record(false)
            throw error
        }
        record(true)
    }
}
