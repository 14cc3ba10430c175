import ClusterModel
import DiskImages

extension StorageAccess {
    /// Opens a thick or thin disk of a VM as its guest sees it.
    ///
    /// - Parameters:
    ///   - disk: An attached or detached disk.
    ///   - machine: The VM with its current allocation.
    ///   - filter: Wraps the access to the volume, for example to check the ownership before each write.
    package func open(
        _ disk: VMDisk, of machine: VirtualMachine, through filter: @Sendable (StoredBytes) -> any ImageBytes = { $0 }
    ) async throws -> GuestDisk {
        GuestDisk(in: filter(try await bytes(of: machine.extents(of: disk.name))), isThin: disk.isThin == true, byteCount: disk.byteCount)
    }
}
