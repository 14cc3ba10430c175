import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages

/// The only code of the node service that constructs a ``GuestDisk`` or a ``ThinImage``.
extension StorageAccess {
    /// Wraps the access to the volume, for example to check the ownership before each write.
    package typealias DiskFilter = @Sendable (StoredBytes) -> any ImageBytes

    /// Opens a thick or thin disk of a VM as its guest sees it.
    ///
    /// - Parameters:
    ///   - disk: An attached, detached or new disk.
    ///   - machine: The VM with its current allocation.
    package func open(_ disk: VMDisk, of machine: VirtualMachine, through filter: DiskFilter = { $0 }) async throws -> GuestDisk {
        try await open(disk, at: machine.location(of: disk.name), through: filter)
    }

    /// Opens a disk at another location, such as the destination of a move.
    package func open(_ disk: VMDisk, at location: DiskLocation, through filter: DiskFilter = { $0 }) async throws -> GuestDisk {
        GuestDisk(in: try await content(of: location, through: filter), isThin: disk.isThin == true, byteCount: disk.byteCount)
    }

    /// Opens a sparse image of the library, which has the format of a thin disk.
    nonisolated func sparseImage(in space: StoredBytes, byteCount: UInt64) -> GuestDisk {
        GuestDisk(in: space, isThin: true, byteCount: byteCount)
    }

    /// Opens the image of a thin disk, for its snapshots and its metadata.
    package func openImage(of disk: String, in machine: VirtualMachine, through filter: DiskFilter = { $0 }) async throws -> ThinImage {
        guard machine.storedDisk(disk)?.isThin == true else {
            throw APIError(.failed, "\(machine.name) has no thin disk \(disk). See: apus vm show \(machine.name)", node: name)
        }
        return ThinImage(in: try await content(of: machine.location(of: disk), through: filter))
    }

    /// Opens unencrypted extents as an image, such as the metadata of a disk that is being converted.
    package func openImage(in extents: [Extent], through filter: DiskFilter = { $0 }) async throws -> ThinImage {
        ThinImage(in: filter(try await rawBytes(of: extents)))
    }
}
