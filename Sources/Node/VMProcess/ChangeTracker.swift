import ClusterModel
import Foundation
import QEMU
import QMP

/// The dirty bitmaps that record the writes of a guest for replication.
///
/// A bitmap is named after a recovery point, and contains at least every block that was written since that point. QEMU holds all state, so
/// tracking survives a restart of the node service. The caller must exclude other operations on the VM.
package struct ChangeTracker: Sendable {
    /// The bytes that one bit covers.
    package static let granularity: UInt32 = 64 << 10
    /// QEMU counts each bit as one byte that remains until the switchover (migration/block-dirty-bitmap.c). With a large bitmap, a
    /// migration therefore never reaches its downtime limit.
    private static let maximumMigratedBits: UInt64 = 1 << 15

    /// One bitmap of one disk.
    package struct Bitmap: Hashable, Sendable {
        package var point: UUID
        package var disk: String
        /// Whether a bit covers more than one block, so that marked blocks can be unchanged.
        package var isCoarse = false
        package var isRecording = true
        package var dirtyBytes: UInt64 = 0
        var node: String

        /// The name in QEMU.
        package var name: String { "replica\(isCoarse ? "-coarse" : "").\(point).\(disk)" }
    }

    private let local: LocalMachine

    package init(_ local: LocalMachine) { self.local = local }

    /// QEMU's block nodes, by disk name.
    private var nodes: [String: String] {
        let definition = local.machine.definition
        return Dictionary(uniqueKeysWithValues: zip(definition.disks.map(\.name), definition.diskPorts.map(MachineDevice.diskID)))
    }

    /// Returns the replication bitmaps of all disks.
    package func bitmaps() async throws -> [Bitmap] {
        try await local.monitor.execute(.queryNamedBlockNodes).flatMap { node in
            (node.bitmaps ?? []).compactMap { found in
                let parts = (found.name ?? "").split(separator: ".", maxSplits: 2).map(String.init)
                guard parts.count == 3, parts[0].hasPrefix("replica"), let point = UUID(uuidString: parts[1]), let name = node.nodeName
                else { return nil }
                return Bitmap(
                    point: point, disk: parts[2], isCoarse: parts[0] != "replica", isRecording: found.isRecording,
                    dirtyBytes: found.dirtyBytes, node: name)
            }
        }
    }

    /// Starts to record the writes to every disk.
    ///
    /// - Parameter sources: The initial content of the new bitmaps, by disk name.
    /// - Returns: The names of the new bitmaps, by disk name.
    @discardableResult
    package func begin(_ point: UUID, copying sources: [String: Bitmap] = [:]) async throws -> [String: String] {
        await local.note(.smallBitmaps, isMet: false)
        var names: [String: String] = [:]
        for (disk, node) in nodes {
            let name = Bitmap(point: point, disk: disk, node: node).name
            if let source = sources[disk] {
                try await local.monitor.execute(.bitmapCopy(source.name, to: name, of: node, granularity: Self.granularity))
            } else {
                try await local.monitor.execute(.bitmapAdd(name, to: node, granularity: Self.granularity))
            }
            names[disk] = name
        }
        return names
    }

    /// Removes all bitmaps except the recording bitmaps of `points`.
    ///
    /// - Returns: The remaining bitmaps.
    @discardableResult
    package func keep(only points: Set<UUID>) async throws -> [Bitmap] {
        // QEMU cannot remove a bitmap that is exported.
        try await local.clearAwayCopies()
        var kept: [Bitmap] = []
        for bitmap in try await bitmaps() {
            if points.contains(bitmap.point), bitmap.isRecording, nodes[bitmap.disk] == bitmap.node {
                kept.append(bitmap)
            } else {
                try await local.monitor.execute(.bitmapRemove(bitmap.name, of: bitmap.node))
            }
        }
        return kept
    }

    /// Replaces the bitmaps of large disks with coarse ones, which a migration can transfer within its downtime.
    package func prepareMigration() async throws {
        guard await local.mayNeed(.smallBitmaps) else { return }
        let all = try await keep(only: Set(bitmaps().map(\.point)))
        for disk in local.machine.definition.disks {
            var granularity = Self.granularity
            while disk.byteCount / UInt64(granularity) > Self.maximumMigratedBits, granularity < 1 << 30 { granularity *= 2 }
            for bitmap in all where bitmap.disk == disk.name && !bitmap.isCoarse && granularity > Self.granularity {
                var coarse = bitmap
                coarse.isCoarse = true
                if !all.contains(where: { $0.name == coarse.name }) {
                    try await local.monitor.execute(.bitmapCopy(bitmap.name, to: coarse.name, of: bitmap.node, granularity: granularity))
                }
                try await local.monitor.execute(.bitmapRemove(bitmap.name, of: bitmap.node))
            }
        }
        await local.note(.smallBitmaps, isMet: true)
    }
}
