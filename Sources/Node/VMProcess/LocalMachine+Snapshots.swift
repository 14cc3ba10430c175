import ClusterModel
import DiskImages
import Foundation
import MachineRules
import QEMU
import QMP

extension VirtualMachine {
    /// Predicts how long QEMU needs to create or delete a snapshot of a disk.
    package func snapshotCost(of disk: VMDisk) -> SnapshotCost {
        SnapshotCost(diskBytes: disk.byteCount, allocatedBytes: room(of: disk.name))
    }
}

/// The snapshots in the thin disks of a running VM.
extension LocalMachine {
    /// Sizes the metadata caches for the current allocation, and fills them. QEMU frees their entries after ten minutes without use.
    private func enlargeCaches(of thin: ThinDisk) async throws {
        let cost = machine.snapshotCost(of: thin.disk)
        guard cost.needsLargeCaches else { return }
        let members = ThinImage.SnapshotOptions(allocatedBytes: machine.room(of: thin.disk.name)).members.joined(separator: ",")
        let options = try Self.members(DiskAttachment.imageOptions(of: thin.node)).merging(Self.members("{\(members)}")) { $1 }
        try await monitor.executeBlocking(.blockdevReopen(options), within: cost.timeout)
        try await preloadTables(of: thin)
    }

    /// Of each thin disk, by its name.
    package func snapshots() async throws -> [String: [ThinImage.Snapshot]] {
        let nodes = try await monitor.execute(.queryNamedBlockNodes)
        let found = thinDisks.map { thin in
            let snapshots = nodes.first { $0.nodeName == thin.node }?.image.snapshots ?? []
            return (
                thin.disk.name,
                snapshots.map { ThinImage.Snapshot(name: $0.name, takenAt: Date(timeIntervalSince1970: Double($0.seconds))) }
            )
        }
        return Dictionary(found) { $1 }
    }

    /// Whether QEMU has disks open that are not the machine's: its guest did not let go of them.
    package func hasStrangeDisks() async throws -> Bool {
        let known = machine.definition.diskPorts.map(MachineDevice.diskID)
        let nodes = try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
        return nodes.contains { $0.wholeMatch(of: /disk[0-9]+/) != nil && !known.contains($0) }
    }

    /// Of all disks at one moment.
    package func takeSnapshot(_ name: String) async throws {
        for thin in thinDisks { try await enlargeCaches(of: thin) }
        let timeout = thinDisks.reduce(Duration.zero) { $0 + machine.snapshotCost(of: $1.disk).timeout }
        try await monitor.executeBlocking(.takeSnapshot(name, of: thinDisks.map(\.node)), within: timeout)
        // From now on a disk may need more than it holds.
        note(.room, isMet: false)
    }

    /// Deletes all of that name. Safe to repeat.
    package func deleteSnapshot(_ name: String) async throws {
        let known = try await snapshots()
        for thin in thinDisks {
            for _ in known[thin.disk.name]?.filter({ $0.name == name }) ?? [] {
                try await enlargeCaches(of: thin)
                try await monitor.executeBlocking(.deleteSnapshot(name, of: thin.node), within: machine.snapshotCost(of: thin.disk).timeout)
            }
        }
    }
}
