import ClusterAPI
import ClusterModel
import Logging
import NodeContext
import QEMU

/// A part of the node service that uses the volumes.
package protocol StorageComponent: NodeComponent {
    nonisolated var storage: StorageAccess { get }
}

extension StorageComponent {
    /// Allocates and frees space on the volumes.
    package nonisolated var allocator: VolumeAllocator { VolumeAllocator(environment: environment, storage: storage) }
    /// The backup repositories of the cluster.
    package nonisolated var catalog: BackupCatalog { BackupCatalog(environment: environment) }

    /// Gives the extents of a VM its current name. After a failure, they are renamed when the volume's table is next written.
    package nonisolated func renameExtents(of name: VMName) async {
        do { try await allocator.change(.tidy(machine: name)) } catch {
            logger.info("failed to rename the extents, will retry later", metadata: ["vm": "\(name)", "reason": "\(error)"])
        }
    }

    /// Opens the disks, images and UEFI variables of a VM for a QEMU process that runs as `user`.
    package nonisolated func attachments(
        of machine: VirtualMachine, for user: MachineUser
    ) async throws -> (disks: [String: DiskAttachment], firmwareVariables: DiskAttachment?) {
        try await storage.attachments(of: machine, for: user, images: registry.state?.images ?? [:])
    }
}
