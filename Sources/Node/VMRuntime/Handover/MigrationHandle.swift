import ClusterAPI
import ClusterModel
import MachineRules
import NodeContext
import VMMigration

/// What a migration borrows from the controller of a VM. Unlike other operations, it starts and ends QEMU and transfers ownership.
///
/// The extensions of this protocol connect the controller to `VMMigration` on the source and on the destination.
protocol MigrationHandle: PowerHandle {
    /// The outgoing migration, until its last frames are forwarded.
    var departure: SourceRunner? { get set }
    /// The incoming migration, until its last frames are delivered.
    var arrival: IncomingMachine? { get set }
    /// The holder of the operation lock.
    var currentOperation: VMOperation? { get }
    /// Whether I/O errors have paused the guest.
    var hasDiskErrors: Bool { get }

    /// Shrinks a guest with dynamic memory if the destination needs that, and returns what the destination must assign.
    func prepareMemoryForMigration(capacityMiB: Int) async throws(APIError) -> DynamicMemoryStatus?
    /// Stores the ownership record that was just read or written; nil if it must be read again.
    func setRecord(_ record: OwnershipRecord?)
    /// Records that this node owns a VM that it has received.
    func becomeOwner()
    /// Records that the VM's memory is current at this epoch.
    func ranOn(under epoch: UInt64)
    /// Records the epoch of a VM that stayed on this node.
    func follow(_ record: OwnershipRecord?, keptUnder epoch: UInt64?) async
}

extension MigrationHandle {
    /// Takes the epoch from a record that names this node. Any other record leaves the last known epoch, because memory without an epoch
    /// would count as current.
    func ranOn(under record: OwnershipRecord?) { if let record, record.owner == node { ranOn(under: record.epoch) } }
}
