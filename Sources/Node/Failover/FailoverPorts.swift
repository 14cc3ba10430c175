import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation

/// The requests that the leader sends to a node, which can be the leader itself.
protocol ClusterNodes: Sendable {
    func facts(of node: NodeName) async throws(APIError) -> NodeFacts
    func machines(on node: NodeName) async throws(APIError) -> [VMStatus]
    /// The outgoing migrations of the node: those in progress, then the finished ones, newest first.
    func migrations(from node: NodeName) async throws(APIError) -> [MigrationStatus]
    /// Returns when these outgoing migrations have finished, or after the timeout.
    func waitForMigrations(_ ids: [UUID], from node: NodeName, within timeout: Duration) async throws(APIError)
    func tasks(of node: NodeName) async throws(APIError) -> [ClusterTask]
    func startMigration(_ order: MigrationOrder, on node: NodeName) async throws(APIError)
    /// Asks a node to remove the registration of another node from the volumes. Returns the proof.
    func fence(_ order: FenceOrder, through node: NodeName) async throws(APIError) -> String
    func hostUpdate(of node: NodeName) async throws(APIError) -> HostUpdate
    func perform(_ work: HostWork, on node: NodeName) async throws(APIError)
    /// Returns when the VM runs in a new QEMU process.
    func replaceQEMU(of vm: VMName, on node: NodeName) async throws(APIError)
}

extension ClusterNodes {
    /// The VMs that are being migrated off the node.
    func migratingMachines(on node: NodeName) async throws(APIError) -> Set<VMName> {
        Set(try await migrations(from: node).filter { $0.record == nil }.map(\.order.vm))
    }
}

/// The shared disks and the fence devices, as this node reaches them.
protocol FencingDevices: Sendable {
    /// Removes the registration of a node from the volumes. Returns the proof.
    ///
    /// - Throws: `NoWayToVolumes` if this node cannot access them.
    func removeRegistration(_ order: FenceOrder) async throws -> String
    /// Places the persistent reservations. Returns the problem of each volume that has none yet.
    func reserveVolumes() async throws -> [String: String]
    func isConnected(to disk: DiskID) async -> Bool
    /// Returns when the device has confirmed that the host is off.
    func powerOff(_ device: FenceDevice) async throws
}

/// The storage heartbeats of the other nodes. ``HeartbeatMonitor`` documents the methods.
protocol StorageHeartbeats: Sendable {
    func run() async
    func volumes(of node: NodeID, in state: ClusterState) async -> [DiskID]
    func observations(of node: NodeID, on disks: [DiskID]) async -> [HeartbeatObservation?]
    func awaitLeaseEnd(of node: NodeID, in state: ClusterState) async throws
    func requestReset(of node: NodeID, loss: UInt64, in state: ClusterState) async throws -> Bool
}
