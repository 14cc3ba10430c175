import ClusterModel
import Foundation
import SCSI

/// The sector of a volume to which a node writes zeros to test its write access. Nothing reads it, so a late write does no harm.
public struct WriteTestSector: Sendable {
    /// The result of a test.
    public enum Outcome: Hashable, Sendable {
        case written
        /// The storage presents the disk read-only to this node.
        case writeProtected
        /// The thin LUN or the pool is full.
        case outOfSpace
        /// The disk no longer holds the volume, so nothing was written.
        case otherContent
        case failed(SharedDiskError)
    }

    private let disk: SharedDisk
    private let node: NodeID

    /// Selects the sector of a node.
    public init(on disk: SharedDisk, of node: NodeID) {
        // A command that times out is aborted, which can reset the LUN for all nodes.
        (self.disk, self.node) = (disk.patient, node)
    }

    /// Writes the sector durably, like an ownership record, if the disk still holds the volume.
    public func test(volume id: UUID) async -> Outcome {
        do {
            let header = try await disk.read(byteOffset: VolumeLayout.metadataOffset, count: Int(VolumeLayout.stride) * 2)
            guard VolumeHeaderSlots(parsing: header).header?.id == id else { return .otherContent }
            try await disk.write(structure: [], byteOffset: VolumeLayout.writeTestOffset(slot: node.heartbeatSlot))
            return .written
        } catch {
            guard case .refused(_, _, _, let sense?) = error, sense.key == .dataProtect else { return .failed(error) }
            // SPACE ALLOCATION FAILED WRITE PROTECT (SBC-3 4.7.3.6).
            return sense.code == 0x2707 ? .outOfSpace : .writeProtected
        }
    }
}
