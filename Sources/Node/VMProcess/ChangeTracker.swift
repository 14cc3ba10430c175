import ClusterModel
import DiskImages
import Executors
import Foundation
import NBDClient
import QEMU
import QMP

/// The dirty bitmaps that record the writes of a guest for replication or for a backup plan.
///
/// A bitmap is named after a recovery point or a backup, and contains at least every block that was written since then. QEMU holds all
/// state, so tracking survives a restart of the node service, and ``BitmapImage`` moves it in a migration.
/// The caller must exclude other operations on the VM.
package struct ChangeTracker: Sendable {
    /// The owner of a set of bitmaps. A tracker removes only the bitmaps of its own consumer.
    package enum Consumer: Hashable, Sendable {
        case replication
        case backup(BackupPlanName)
        /// Continues the changes that were saved for all backup plans while the VM was stopped.
        case backupBaseline

        /// The bytes that one bit covers.
        var granularity: UInt32 { self == .replication ? 64 << 10 : 4 << 20 }
    }

    /// How long to wait for the bitmaps of a VM that has just migrated to this node.
    var arrivalTimeout = Duration.seconds(20)

    /// One bitmap of one disk.
    package struct Bitmap: Hashable, Sendable {
        package var consumer: Consumer
        package var point: UUID
        package var disk: String
        /// Whether a bit covers more than one block, so that marked blocks can be unchanged. Only Apus 0.3.0 created such bitmaps.
        package var isCoarse = false
        package var isRecording = true
        package var dirtyBytes: UInt64 = 0
        var node: String

        /// The name in QEMU. It is a stored format: running QEMU processes and backups contain it.
        package var name: String {
            switch consumer {
            case .replication: "replica\(isCoarse ? "-coarse" : "").\(point).\(disk)"
            case .backup(let plan): ChangeTracker.backupBitmap(of: plan, point: point)
            case .backupBaseline: "baseline.backup.\(point)"
            }
        }
    }

    private let local: LocalMachine
    private let consumer: Consumer

    /// Creates the tracker for replication.
    package init(_ local: LocalMachine) { self.init(local, for: .replication) }

    package init(_ local: LocalMachine, for consumer: Consumer) { (self.local, self.consumer) = (local, consumer) }

    /// QEMU's block nodes, by disk name.
    var nodes: [String: String] {
        let definition = local.machine.definition
        return Dictionary(uniqueKeysWithValues: zip(definition.disks.map(\.name), definition.diskPorts.map(MachineDevice.diskID)))
    }

    /// Returns the consumer's bitmaps of all disks.
    package func bitmaps() async throws -> [Bitmap] { try await allBitmaps().filter { $0.consumer == consumer } }

    /// Returns the bitmaps of all consumers.
    package func allBitmaps() async throws -> [Bitmap] {
        try await nodesAfterArrival().flatMap { node in
            (node.bitmaps ?? []).compactMap { found -> Bitmap? in
                guard let name = found.name, let node = node.nodeName, var bitmap = parse(name, on: node) else { return nil }
                (bitmap.isRecording, bitmap.dirtyBytes) = (found.isRecording, found.dirtyBytes)
                return bitmap
            }
        }
    }

    /// Returns the block nodes once no bitmaps are expected from a migration. Bitmaps that miss the timeout are lost.
    private func nodesAfterArrival() async throws -> [QMPBlockNode] {
        func expected(of node: QMPBlockNode) -> [String] {
            (node.bitmaps ?? []).compactMap(\.name).filter { $0.hasPrefix(BitmapImage.interimPrefix) }
        }
        var all: [QMPBlockNode] = []
        let hasArrived = try await poll(within: arrivalTimeout, every: .milliseconds(50)) {
            all = try await local.monitor.execute(.queryNamedBlockNodes)
            return all.flatMap(expected).isEmpty
        }
        if hasArrived { return all.filter { $0.nodeName?.hasPrefix(BitmapImage.nodePrefix) != true } }
        try Task.checkCancellation()
        for node in all { for name in expected(of: node) { try await local.monitor.execute(.bitmapRemove(name, of: node.nodeName ?? "")) } }
        return try await nodesAfterArrival()
    }

    /// The bitmap name that a backup records. All disks use it.
    package static func backupBitmap(of plan: BackupPlanName, point: UUID) -> String { "backup.\(plan).\(point)" }

    /// The point in the bitmap name of a backup.
    package static func point(ofBackupBitmap name: String?) -> UUID? {
        name?.components(separatedBy: ".").last.flatMap(UUID.init(uuidString:))
    }

    /// The inverse of ``Bitmap/name``. Returns nil for a bitmap that Apus did not create.
    func parse(_ name: String, on node: String) -> Bitmap? {
        let parts = name.components(separatedBy: ".")
        guard parts.count >= 3 else { return nil }
        if parts[0].hasPrefix("replica"), let point = UUID(uuidString: parts[1]) {
            let disk = parts.dropFirst(2).joined(separator: ".")
            return Bitmap(consumer: .replication, point: point, disk: disk, isCoarse: parts[0] != "replica", node: node)
        }
        guard ["backup", "baseline"].contains(parts[0]), let point = UUID(uuidString: parts[parts.count - 1]),
            let disk = nodes.first(where: { $0.value == node })?.key
        else { return nil }
        let plan = BackupPlanName(unchecked: parts.dropFirst().dropLast().joined(separator: "."))
        return Bitmap(consumer: parts[0] == "backup" ? .backup(plan) : .backupBaseline, point: point, disk: disk, node: node)
    }

    /// Returns the bitmaps of this name that have missed no write. They can belong to another plan that uses the same repository.
    package func recordingBitmaps(named name: String?) async throws -> [Bitmap] {
        try await allBitmaps().filter { $0.name == name && $0.isRecording }
    }

    /// Starts to record the writes to every disk.
    ///
    /// - Parameter sources: The initial content of the new bitmaps, by disk name.
    /// - Returns: The names of the new bitmaps, by disk name.
    @discardableResult
    package func begin(_ point: UUID, copying sources: [String: Bitmap] = [:]) async throws -> [String: String] {
        var names: [String: String] = [:]
        for (disk, node) in nodes { names[disk] = try await add(point, to: disk, node: node, copying: sources[disk]) }
        return names
    }

    /// Copies a bitmap for an export, which disables the copy. The original keeps recording.
    ///
    /// - Returns: The name of the copy.
    package func copy(_ source: Bitmap) async throws -> String {
        try await add(UUID(), to: source.disk, node: source.node, copying: source)
    }

    /// A transaction would block QEMU during a storage stall (decision 0077). Separate commands are safe, because the new bitmap records
    /// before the merge, and nothing refers to its point until the merge has succeeded.
    private func add(_ point: UUID, to disk: String, node: String, copying source: Bitmap?) async throws -> String {
        let name = Bitmap(consumer: consumer, point: point, disk: disk, node: node).name
        try await local.monitor.execute(.bitmapAdd(name, to: node, granularity: consumer.granularity))
        if let source { try await local.monitor.execute(.bitmapMerge(source.name, into: name, of: node)) }
        return name
    }

    /// Removes the consumer's bitmaps, except the recording bitmaps of `points`.
    ///
    /// - Returns: The remaining bitmaps.
    @discardableResult
    package func keep(only points: Set<UUID>) async throws -> [Bitmap] {
        // QEMU cannot remove a bitmap that is exported.
        try await local.revokeExports(of: consumer)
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

    /// Reads the ranges that a bitmap of a stopped guest has recorded.
    package func changes(in bitmap: Bitmap) async throws -> [Range<UInt64>] {
        guard bitmap.dirtyBytes > 0 else { return [] }
        let id = UUID()
        return try await local.endingExport(id) {
            try await local.beginExport(id, bitmaps: [bitmap.disk: bitmap.name])
            return try await FileCalls(about: "Disk \(bitmap.disk)").run { [local] in
                let reader = try NBDReader(
                    path: local.exportSocket, export: bitmap.disk, user: local.process.user.userID, bitmap: bitmap.name)
                return reader.knowsChanges ? try reader.changes() : [0..<reader.byteCount]
            }
        }
    }

    /// Returns the names of the disks that have a recording bitmap of any consumer.
    package func trackedDisks() async throws -> [String] {
        let tracked = Set(try await allBitmaps().filter(\.isRecording).map(\.node))
        return nodes.filter { tracked.contains($0.value) }.keys.sorted()
    }
}
