import ClusterModel
import ClusterRules
import EmulatedDisks
import Executors
import Logging
import SCSI
import SharedDisks

extension StorageAccess {
    /// Waits up to 5 s for this host's pending writes to NFS volumes, and returns the volumes that may still receive one.
    ///
    /// It ignores volumes that are not on NFS.
    package func unsettledNFSVolumes(among volumes: [DiskID]) async -> [DiskID] {
        await volumes.mapAtOnce { await self.isSettled($0) }.filter { !$0.value }.keys.sorted()
    }

    /// Why a VM must not migrate off this node; nil if it may.
    ///
    /// A session completes a request only after its write. Without a session, the data path fails the requests of a guest, although the
    /// kernel can still send the writes of an earlier `apus-diskd`.
    package func nfsObstacle(toMigrating machine: VirtualMachine) async -> String? {
        for id in machine.disks {
            guard let file = backend(of: id)?.nfs, await connectedDisk(id) == nil else { continue }
            return "\(name) cannot access \(file.path), and may still have pending writes to it. Restore its connection to the "
                + "NFS server, or power off the host so that the VM fails over."
        }
        return nil
    }

    private func isSettled(_ id: DiskID) async -> Bool {
        // A share was either never mounted, or unmounted because the server rejects its file handles.
        guard backend(of: id)?.nfs?.isKnownToBeUnmounted == false else { return true }
        // A new session opens only after the writes of an earlier one have completed.
        guard let disk = await connectedDisk(id) else { return false }
        do { try await disk.transport.resetLogicalUnit(disk.lun, within: .seconds(5)) } catch {
            logger.warning("an NFS volume has pending writes", metadata: ["disk": "\(id)", "reason": "\(error)"])
            return false
        }
        return true
    }
}
