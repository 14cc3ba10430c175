import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Membership
import NodeContext
import NodeStorage
import SeededRandom

@testable import Failover

/// Cuts the power of a node of a ``DegradedCluster``, and runs the real failover coordinator on a random survivor.
actor SimulatedFailover: LeaderLog, FailoverOnlyNodes, FencingDevices, StorageHeartbeats {
    /// How long the leader keeps trying. It does not follow the clock, which a poll advances at will while a fence agent waits for a CPU.
    private var remainingSeconds = 90
    private let clock = TestClock()
    private let distort: @Sendable (inout NodeFacts) -> Void
    private var cluster: DegradedCluster
    private var leader = n1.id
    private var index: UInt64 = 0
    private var heartbeats: [DiskID: HeartbeatObservation] = [:]
    private var isResetRequested = false

    /// - Parameter distort: Changes the facts that the coordinator receives.
    init(_ cluster: DegradedCluster, distort: @escaping @Sendable (inout NodeFacts) -> Void) {
        (self.cluster, self.distort) = (cluster, distort)
    }

    /// - Returns: The cluster after the failover; nil if no partition has quorum.
    func powerOff(_ victim: NodeID) async throws -> DegradedCluster? {
        let others = cluster.state.nodes.values.filter { $0.id != victim }.sorted { $0.id < $1.id }
        let partitions = [false, true].map { isIsolated in others.filter { ($0.state == .isolated) == isIsolated }.map(\.id) }
        guard let partition = partitions.first(where: { cluster.hasQuorum($0) }), let id = cluster.random.pick(partition) else {
            return nil
        }
        leader = id
        for node in partition { cluster.state.nodes[node]?.presence = .up }
        if cluster.state.nodes[victim]?.presence == .up {
            try commit(.nodeDown(node: victim, presence: .lost, reason: "It left the ring."))
        }
        let coordinator = FailoverCoordinator(
            node: TestNode(id.rawValue).name, log: self, changes: Inbox(), nodes: self, devices: self, heartbeats: self, clock: clock,
            logger: silentLogger)
        while let state = stateToLead(), state.nodes[victim]?.presence == .lost {
            // The assessment of an isolated node never ends, so only the victim's is run.
            _ = await coordinator.takeLostNodes(state, ring: partition)
            await coordinator.fence(victim)
            if cluster.state.nodes[victim]?.presence == .lost { advance(seconds: 10) }
        }
        // A partly fenced node is still lost at the time limit, and some of its VMs fail over.
        remainingSeconds = 10
        _ = await coordinator.takeLostNodes(cluster.state, ring: partition)
        await coordinator.reassign()
        return cluster
    }

    private func advance(seconds: Int) {
        clock.advance(by: .seconds(seconds))
        remainingSeconds -= seconds
    }

    // MARK: Log

    private func commit(_ command: ClusterCommand) throws {
        index += 1
        try apply(command, at: CommandPlace(index: index, time: clock.wallTime, proposer: leader), to: &cluster.state)
    }

    func stateToLead() -> ClusterState? { remainingSeconds > 0 ? cluster.state : nil }
    var ring: [NodeID] { cluster.state.nodes.values.filter { $0.presence == .up }.map(\.id) }

    func submit(_ command: ClusterCommand) -> OrderOutcome {
        do { try commit(command) } catch { return .rejected("\(error)") }
        return .applied
    }

    // MARK: Nodes

    func facts(of node: NodeName) throws(APIError) -> NodeFacts {
        guard var facts = cluster.state.node(named: node).flatMap({ cluster.facts(of: $0.id) }) else {
            throw APIError(.unreachable, "\(node) does not respond.")
        }
        distort(&facts)
        return facts
    }

    func fence(_ order: FenceOrder, through node: NodeName) throws(APIError) -> String {
        let disks = order.disks ?? DegradedCluster.volumes
        guard cluster.hasReservations, let id = cluster.state.node(named: node)?.id, reaches(disks, from: id),
            !disks.contains(where: cluster.state.nfsVolumes.contains),
            !cluster.has(.missedOSD, id)
        else {
            throw APIError(.failed, "PREEMPT failed.")
        }
        return "The registration was removed."
    }

    private func reaches(_ disks: [DiskID], from node: NodeID) -> Bool {
        disks.allSatisfy { cluster.hosts[node]?.reaches($0) == true }
    }

    func reserveVolumes() throws -> [String: String] { throw unsupported }

    // MARK: Devices

    func removeRegistration(_ order: FenceOrder) throws -> String {
        guard (order.disks ?? DegradedCluster.volumes).allSatisfy({ isConnected(to: $0) }) else {
            throw NoWayToVolumes("The leader cannot access a volume.")
        }
        return try fence(order, through: TestNode(leader.rawValue).name)
    }

    func isConnected(to disk: DiskID) -> Bool { cluster.hosts[leader]?.disconnected.contains(disk) == false }

    func powerOff(_ device: FenceDevice) throws {
        if cluster.has(.fenceNetwork, leader) { throw FenceFailure("The BMC does not respond.") }
    }

    // MARK: Heartbeats

    func run() {}
    func awaitLeaseEnd(of node: NodeID, in state: ClusterState) {}
    func volumes(of node: NodeID, in state: ClusterState) -> [DiskID] { state.heartbeatVolumes[node]?.sorted() ?? [] }

    func observations(of node: NodeID, on disks: [DiskID]) -> [HeartbeatObservation?] {
        advance(seconds: 1)
        let now = clock.now
        for disk in disks where cluster.hosts[leader]?.reaches(disk) == true {
            heartbeats[disk, default: HeartbeatObservation(nil, readAt: now, completedAt: now)].update(nil, readAt: now, completedAt: now)
        }
        return disks.map { heartbeats[$0] }
    }

    func requestReset(of node: NodeID, loss: UInt64, in state: ClusterState) throws -> Bool {
        guard reaches(DegradedCluster.volumes, from: leader), !cluster.has(.readOnly, leader) else {
            throw NoWayToVolumes("The leader cannot write to a volume.")
        }
        defer { isResetRequested = true }
        return isResetRequested
    }
}

extension FailoverCoordinator {
    fileprivate func reassign() async { await withDiscardingTaskGroup { await failOver(in: &$0) } }
}
