import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import NodeStorage
import SharedDisks

/// Tells an isolated node through its volumes that the log has dropped the standbys of its VMs (decision 0128).
///
/// Such a node cannot read the log, and would hold the output of its guests until the isolation ends. A notice names one standby of one
/// VM, and a committed drop is final. An old notice is therefore still true.
package struct DropNotices: NodeComponent {
    private static let timeout = Duration.seconds(1)

    package let environment: NodeEnvironment
    private let storage: StorageAccess

    /// Creates the notices of a node.
    package init(environment: NodeEnvironment, storage: StorageAccess) { (self.environment, self.storage) = (environment, storage) }

    /// Writes the notices while this node is the leader. It runs until it is canceled.
    package func run() async {
        for await _ in ticks(every: .milliseconds(250)) {
            guard gate.openEpoch != nil, peers.isCoordinator, let state = await registry.state else { continue }
            for node in state.nodes.values where node.isIsolated == true {
                let vms = state.machines(ownedBy: node.id).filter { $0.lastStandbyDrop != nil && $0.desired == .running }
                for (disk, vms) in Dictionary(grouping: vms, by: \.machine.ownershipSlot.disk) {
                    do { try await announce(vms, to: node.id, on: disk) } catch {
                        logger.info("cannot write a notice of dropped standbys", metadata: ["disk": "\(disk)", "reason": "\(error)"])
                    }
                }
            }
        }
    }

    private func announce(_ vms: [ClusterMachine], to node: NodeID, on disk: DiskID) async throws {
        let drops = vms.compactMap { vm in vm.lastStandbyDrop.map { Self.value(of: $0.generation, vm) } }.sorted()
        guard let sectors = await sectors(on: disk) else { return }
        // Nodes can share a sector, so the leader compares it in every round.
        guard try await sectors.announcedDrops(to: node) != Array(drops.prefix(HeartbeatSectors.dropNoticeCapacity)) else { return }
        try await sectors.announceDrops(drops, to: node)
    }

    /// Whether the leader has announced the drop of a standby to this node. A node with quorum reads the log instead.
    func isDropped(_ generation: UInt64, of vm: ClusterMachine) async throws -> Bool {
        guard gate.openEpoch == nil, let node = registry.nodeID, let sectors = await sectors(on: vm.machine.ownershipSlot.disk) else {
            return false
        }
        return try await sectors.announcedDrops(to: node).contains(Self.value(of: generation, vm))
    }

    /// A restored cluster can repeat a generation, so the value also depends on the VM.
    private static func value(of generation: UInt64, _ vm: ClusterMachine) -> UInt64 {
        generation ^ withUnsafeBytes(of: vm.machine.definition.id.uuid) { $0.loadUnaligned(as: UInt64.self).bigEndian }
    }

    private func sectors(on id: DiskID) async -> HeartbeatSectors? {
        guard let cluster = await registry.state?.identity?.id, let disk = await storage.connectedDisk(id) else { return nil }
        return HeartbeatSectors(on: disk, cluster: cluster, timeout: Self.timeout)
    }
}
