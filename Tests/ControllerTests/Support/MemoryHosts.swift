import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeStorage
import TestSupport

@testable import Failover

/// The hosts, the array and the fence devices of a cluster. Records what the failover coordinator does to them.
actor MemoryHosts: ClusterNodes, FencingDevices, StorageHeartbeats {
    enum Action: Hashable {
        case removeRegistration(of: NodeID, by: NodeName)
        case powerOff
        case requestReset
        /// The presence of the node in the log while its lease was running out.
        case awaitLeaseEnd(NodePresence?)
        case migrate(VMName, to: NodeName, MigrationKind)
    }

    struct Faults {
        var arrayRefusesToFence = false
        var fenceDeviceFails = false
        var stallsResetRequests = false
        /// The error with which every node responds to a request for its VMs.
        var vmListError: APIError?
        var withoutStorage: Set<NodeName> = []
        var withoutMemory: Set<NodeName> = []
        /// The free memory of the nodes in ``withoutMemory``.
        var remainingMiB = 0
        /// What the heartbeat of a lost node reports; nil if it has stopped.
        var heartbeat: StorageHeartbeat.Condition?
        var migrating: Set<VMName> = []
        /// Whether the migrations still run after the leader has waited for them.
        var outlastsWait = false
        /// What each running migration has sent.
        var sentBytes: UInt64 = 0
        /// The pass in which the other migrations have failed.
        var failingPass = 1
        var qemuVersions: [NodeName: String] = [:]
        /// The version of QEMU that an update installs.
        var dueQEMUVersion: String?
        var withEnlargedQueues: Set<VMName> = []
        var hostPhase = HostUpdate.Phase.due
        var isQEMUOnly = false
        var withOutdatedQEMU: Set<VMName> = []
        var irreplaceable: Set<VMName> = []
    }

    private let log: MemoryLog
    private let clock: TestClock
    private var faults = Faults()
    private var observation: HeartbeatObservation?
    private let migrationID = UUID()
    private(set) var requests: [MigrationOrder] = []
    private(set) var actions: [Action] = []

    init(log: MemoryLog, clock: TestClock) { (self.log, self.clock) = (log, clock) }

    func set(_ change: (inout Faults) -> Void) { change(&faults) }

    // MARK: Nodes

    func facts(of node: NodeName) -> NodeFacts {
        NodeFacts.sample(
            node, qemuVersion: faults.qemuVersions[node] ?? "7", totalMiB: 8_192,
            freeMiB: faults.withoutMemory.contains(node) ? faults.remainingMiB : 4_096,
            disks: faults.withoutStorage.contains(node) ? [] : [volume, nfsVolume])
    }

    func machines(on node: NodeName) async throws(APIError) -> [VMStatus] {
        if let error = faults.vmListError { throw error }
        let state = await log.state
        return state.machines.values.filter { state.nodes[$0.owner]?.name == node }
            .map { vm in
                var status = VMStatus(machine: vm.machine, state: .running, owner: node, epoch: vm.epoch, processID: 100, note: nil)
                status.hasEnlargedQueues = faults.withEnlargedQueues.contains(vm.name) ? true : nil
                status.qemu = QEMUStatus(version: "7", isOutdated: faults.withOutdatedQEMU.contains(vm.name), hasSharedMemory: false)
                return status
            }
    }

    func migrations(from node: NodeName) -> [MigrationStatus] {
        requests.reversed().map { order in
            let failure = MigrationRecord(
                id: migrationID, order: order, source: node, outcome: .failed, owner: node, isRunning: true, startedAt: Date(),
                totalMilliseconds: 1, passes: faults.failingPass, message: "The transfer failed.")
            let isRunning = faults.migrating.contains(order.vm)
            return MigrationStatus(
                id: migrationID, order: order, source: node, progress: MigrationProgress(phase: isRunning ? .transferring : .failed),
                record: isRunning ? nil : failure)
        }
    }

    func waitForMigrations(_ ids: [UUID], from node: NodeName, within timeout: Duration) {
        if !faults.outlastsWait { faults.migrating = [] }
    }

    func tasks(of node: NodeName) -> [ClusterTask] {
        faults.migrating.map { vm in
            var task = ClusterTask(id: migrationID, kind: .migration, subject: vm.rawValue, node: node, title: "", startedAt: Date())
            task.completedBytes = faults.sentBytes
            return task
        }
    }

    func startMigration(_ order: MigrationOrder, on node: NodeName) {
        requests.append(order)
        actions.append(.migrate(order.vm, to: order.destination, order.kind))
    }

    func fence(_ order: FenceOrder, through node: NodeName) throws(APIError) -> String {
        guard !faults.withoutStorage.contains(node), !faults.arrayRefusesToFence else { throw APIError(.failed, "PREEMPT failed.") }
        actions.append(.removeRegistration(of: order.node, by: node))
        return "The registration was removed."
    }

    func hostUpdate(of node: NodeName) async -> HostUpdate {
        var host = HostUpdate(update: await log.state.update?.id, phase: faults.hostPhase)
        host.isQEMUOnly = faults.isQEMUOnly
        host.dueQEMUVersion = faults.dueQEMUVersion
        return host
    }

    func perform(_ work: HostWork, on node: NodeName) throws(APIError) { throw APIError(.refused, "These hosts have no packages.") }
    func replaceQEMU(of vm: VMName, on node: NodeName) throws(APIError) {
        if faults.irreplaceable.contains(vm) { throw APIError(.refused, "The node lacks memory.") }
        faults.withOutdatedQEMU.remove(vm)
    }

    // MARK: Devices

    func removeRegistration(_ order: FenceOrder) throws -> String {
        guard isConnected(to: volume) else { throw NoWayToVolumes("n1 cannot access the volumes.") }
        return try fence(order, through: n1.name)
    }

    func reserveVolumes() -> [String: String] { [:] }
    func isConnected(to disk: DiskID) -> Bool { !faults.withoutStorage.contains(n1.name) }

    func powerOff(_ device: FenceDevice) throws {
        if faults.fenceDeviceFails { throw FenceFailure("The BMC does not respond.") }
        actions.append(.powerOff)
    }

    // MARK: Heartbeats

    func run() {}
    func volumes(of node: NodeID, in state: ClusterState) -> [DiskID] { [volume] }

    func observations(of node: NodeID, on disks: [DiskID]) -> [HeartbeatObservation?] {
        let now = clock.now
        let heartbeat = faults.heartbeat.map {
            StorageHeartbeat(incarnation: 1, counter: UInt64(now / HeartbeatTiming.interval), condition: $0)
        }
        observation = observation ?? HeartbeatObservation(heartbeat, readAt: now, completedAt: now)
        observation?.update(heartbeat, readAt: now, completedAt: now)
        return [observation]
    }

    func awaitLeaseEnd(of node: NodeID, in state: ClusterState) async {
        actions.append(.awaitLeaseEnd(await log.state.nodes[node]?.presence))
    }

    func requestReset(of node: NodeID, loss: UInt64, in state: ClusterState) async throws -> Bool {
        if faults.stallsResetRequests { try await Task.sleep(for: .seconds(30)) }
        if actions.contains(.requestReset) { return true }
        actions.append(.requestReset)
        return false
    }
}

/// Nodes that answer only the requests of a failover.
protocol FailoverOnlyNodes: ClusterNodes {}

extension FailoverOnlyNodes {
    func machines(on node: NodeName) throws(APIError) -> [VMStatus] { throw unsupported }
    func tasks(of node: NodeName) throws(APIError) -> [ClusterTask] { throw unsupported }
    func migrations(from node: NodeName) throws(APIError) -> [MigrationStatus] { throw unsupported }
    func waitForMigrations(_ ids: [UUID], from node: NodeName, within timeout: Duration) throws(APIError) { throw unsupported }
    func startMigration(_ order: MigrationOrder, on node: NodeName) throws(APIError) { throw unsupported }
    func hostUpdate(of node: NodeName) throws(APIError) -> HostUpdate { throw unsupported }
    func perform(_ work: HostWork, on node: NodeName) throws(APIError) { throw unsupported }
    func replaceQEMU(of vm: VMName, on node: NodeName) throws(APIError) { throw unsupported }
}
