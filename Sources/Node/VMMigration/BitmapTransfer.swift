import ClusterAPI
import ClusterModel
import Foundation
import Logging
import VMProcess

/// Sends the dirty bitmaps of a migrated VM to its new node, outside the migration stream and after the downtime.
///
/// A failure is logged and does not fail the migration, because the VM only loses its change tracking.
struct BitmapTransfer: Sendable {
    private static let chunkBytes = 4 << 20

    let local: LocalMachine
    let migration: UUID
    let logger: Logger

    /// Returns the disks to name in the migration offer.
    func trackedDisks() async -> [String] {
        do { return try await ChangeTracker(local).trackedDisks() } catch {
            if !Task.isCancelled { log(error) }
            return []
        }
    }

    /// Call this only after the guest has resumed on the destination.
    func send(_ disks: [String], to peer: any PeerOperations) async {
        do { for disk in disks { try await send(disk: disk, to: peer) } } catch { log(error) }
    }

    private func send(disk: String, to peer: any PeerOperations) async throws {
        let image = try await BitmapImage(of: disk, in: local, migration: migration).export()
        for offset in stride(from: 0, to: image.count, by: Self.chunkBytes) {
            let end = min(offset + Self.chunkBytes, image.count)
            try await peer.deliverBitmaps(
                BitmapDelivery(migration: migration, disk: disk, offset: offset, bytes: image[offset..<end], isLast: end == image.count))
        }
    }

    private func log(_ error: any Error) {
        logger.warning(
            "failed to migrate the dirty bitmaps, the next backup or replication cycle reads the whole disks",
            metadata: ["vm": "\(local.machine.name)", "error": "\(error)"])
    }
}
