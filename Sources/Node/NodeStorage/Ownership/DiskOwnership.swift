import ClusterAPI
import ClusterModel
import Foundation
import MachineRules
import Membership
import NodeContext
import SharedDisks

/// The records on the shared disks, and nothing else.
package struct DiskOwnership: MachineRegistry {
    package let node: NodeName
    package let storage: StorageAccess

    package init(node: NodeName, storage: StorageAccess) {
        self.node = node
        self.storage = storage
    }

    package func read(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        guard machine.isIncomplete != true else { throw APIError(.refused, "\(machine.name) is being created or deleted.", node: node) }
        return try await storage.readOwnership(machine.ownershipSlot, of: machine.definition.id)
    }
    package func findRecord(of machine: VirtualMachine) async throws -> OwnershipRecord? {
        try await storage.findOwnership(machine.ownershipSlot, of: machine.definition.id)
    }
    package func readToLeave(_ machine: VirtualMachine) async throws -> OwnershipRecord { try await read(machine) }
    package func read(_ machine: VirtualMachine, orderedUnder epoch: UInt64) async throws -> OwnershipRecord { try await read(machine) }
    package func handOver(_ machine: VirtualMachine, to successor: OwnershipRecord) async -> OwnershipWrite {
        await storage.writeOwnership(successor, in: machine.ownershipSlot)
    }
    package func outrank(
        _ current: OwnershipRecord, with record: OwnershipRecord, of machine: VirtualMachine
    ) async throws -> OwnershipRecord {
        try await storage.outrank(current, with: record, in: machine.ownershipSlot)
        return record
    }
    package func resolve(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        try await storage.resolveOwnership(machine.ownershipSlot, of: machine.definition.id)
    }

    package func retire(_ machine: VirtualMachine, requestedBy: String) async throws {
        // A slot without its record is no obstacle: then nobody owns it.
        guard let record = try await storage.findOwnership(machine.ownershipSlot, of: machine.definition.id), record.owner != node else {
            return
        }
        throw APIError(.refused, "\(record.owner) owns \(machine.name). Delete the VM on that node.", node: node)
    }
}

/// Without a configuration nobody else has to be told that a machine comes, goes, or is to run.
extension DiskOwnership {
    package var needsQuorum: Bool { false }
    package var view: ClusterMember.View? { nil }
    package var nodeID: NodeID? { nil }
    package func requireCluster() throws(APIError) {}
    package func order(_ command: ClusterCommand) async -> OrderOutcome { .notTaken("\(node) has a fixed list of nodes.") }
    package func settle(_ command: ClusterCommand, requestedBy: String?, isDone: @Sendable (ClusterState) -> Bool) async throws {
        throw APIError(
            .refused,
            "This operation requires a cluster with a replicated configuration. " + "\(node) has a fixed list of nodes in its node.yaml.",
            node: node)
    }
    package func takeIntoUse(_ disk: SharedDiskStatus, requestedBy: String) async throws {}
    package func read(_ machine: VirtualMachine, keptUnder epoch: UInt64?) async -> OwnershipRecord? {
        if let epoch { return OwnershipRecord(vmID: machine.definition.id, owner: node, epoch: epoch) }
        return try? await read(machine)
    }
    package func use(of disk: DiskID, besides machine: UUID) async throws -> VolumeUse? { nil }
    package func add(_ machine: VirtualMachine, _ record: OwnershipRecord, requiresUniqueIPAddresses: Bool) async throws {}
    package func complete(_ machine: VirtualMachine, requestedBy: String) async throws {}
    package func remove(_ machine: VirtualMachine, requestedBy: String) async throws {}
    package func want(_ desired: DesiredState, of machine: VMName, requestedBy: String?) async throws {}
}

/// With a fixed list of nodes, there are no epochs and no VM fails over.
extension DiskOwnership {
    package func requireReplication(or refusal: APIError) throws(APIError) { throw refusal }
    package func isComparisonValid(from epoch: UInt64?, openEpoch: UInt64?) -> Bool { true }
    package func logFacts(of machine: VirtualMachine, peer: NodeName?, in state: ClusterState?) -> MachineLife.Log?? { .some(nil) }
    package func foreignFacts(of record: OwnershipRecord, in state: ClusterState?) -> MachineLife.Record {
        .elsewhere(epoch: record.epoch, isHarmless: false)
    }
    package func obstacle(toRunning machine: VirtualMachine, since epoch: UInt64?, hasLease: @Sendable () -> Bool) async -> RunObstacle? {
        nil
    }
}
