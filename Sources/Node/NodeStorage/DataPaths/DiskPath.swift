import ClusterModel
import DataPath
import Foundation
import ISCSI
import QEMU
import SCSI

/// Identifies one of the data paths of a node. LUN numbers and session numbers are unique only within a path.
package enum DataPathID: Hashable, Sendable, Comparable {
    /// Kernel disks, or the iSCSI target in `node.yaml`.
    case san
    case backend(DiskID)
}

/// A session to the SAN, which may die.
package protocol SANSession: SCSITransport {
    /// Why it is dead; nil while it lives.
    var loss: String? { get }
    func close() async
}
extension ISCSISession: SANSession {}

/// One through which machines are served, too.
package protocol ServingSession: SANSession {
    /// Another one for each session.
    var number: UInt64 { get }
    var status: DataPathStatus { get }
    /// The array is asked to keep registrations when it loses power (APTPL).
    var keepsRegistrations: Bool { get }
    /// Has machines served from these disks.
    func admit(_ units: [DataPathUnit]) async throws(SCSITransportError)
    /// Has machines wait at these disks until they are admitted again.
    func hold(_ disks: [DiskID]) async throws(SCSITransportError)
    /// Ends the pending writes to extents of one disk. Fails while one of them can still reach the disk.
    func quiesce(_ extents: [Extent], at lun: LogicalUnitNumber) async throws(SCSITransportError)
}

/// The way of this node's machines to the shared disks, and of its service.
package protocol DiskPath: Sendable {
    func connect() async throws -> any ServingSession
    /// How it is, some seconds ago at most; nil before that is known.
    var status: DataPathStatus? { get }
    /// - Parameter listener: Called when this node was fenced, and when that is over; must return at once.
    func tell(_ listener: @escaping @Sendable () -> Void)

    /// Lets a machine's QEMU open its disks.
    ///
    /// - Parameters:
    ///   - exports: All that it has, by names of its own choice.
    ///   - user: Whom that QEMU runs as; nobody else may open them.
    func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) async throws -> [String: DiskAttachment]
    /// No QEMU of the machine is here any more.
    func close(_ machine: UUID) throws
    /// Closes the disks of a machine that has no QEMU here, and has what copies them end; ``status`` tells of that only as long as it goes on.
    func endCopies(of machine: UUID) async throws
    /// Waits until nothing is under way to some disks any more that this host's processes had asked for and that must not reach them: of machines
    /// that were ended here, and of this service.
    ///
    /// - Parameter machines: Whose disks may be open here.
    /// - Returns: What still is when the time is over, by its disk.
    func awaitSilence(
        besides machines: Set<UUID>, at disks: [LogicalUnitNumber], within limit: Duration
    ) async -> [LogicalUnitNumber: String]
}
