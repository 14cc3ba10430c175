import ClusterModel
import EmulatedDisks
import Executors
import Logging
import SCSI
import SharedDisks

extension StorageAccess {
    /// Waits up to 5 s for this host's pending writes to NFS volumes, and returns the volumes that may still receive one.
    package func unsettledNFSVolumes(among volumes: [DiskID]) async -> [DiskID] {
        await volumes.mapAtOnce { await self.isSettled($0) }.filter { !$0.value }.keys.sorted()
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
