import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import NBDClient
import VMProcess
import VMRuntime

/// Finds the changes since the parent of a backup, and starts to track the changes after it (decision 0077).
///
/// The parent stays tracked until the next backup begins, so a failure or a cancellation causes no full read.
struct BackupTracking: Sendable {
    /// The name under which later writes are tracked; nil if they are not.
    private(set) var bitmap: String?
    /// The bitmaps that a running VM must export, by disk name.
    private(set) var exported: [String: String] = [:]
    /// The changes from the baseline, by disk name. For a running VM, they precede the exported bitmap.
    private(set) var saved: [String: [Range<UInt64>]] = [:]

    /// Begins the backup of a stopped VM. The caller holds the operation lock.
    static func begin(_ vm: isolated some VMHandle, for plan: BackupPlanName, since parentBitmap: String?) async throws -> Self {
        var tracking = Self()
        guard vm.process == nil, vm.stored.machine.reverting == nil else { return tracking }
        let epoch = try await vm.ownedRecord(isStuck: false).epoch
        guard let empty = await BaselineKind.backups.empty(vm, epoch: epoch) else { return tracking }
        var baseline = await BaselineKind.backups.current(vm, epoch: epoch) ?? empty
        let (parent, point) = (ChangeTracker.point(ofBackupBitmap: parentBitmap), UUID())
        baseline.removeBackups(of: plan, except: parent)
        baseline.addDisks(of: vm.stored.machine)
        for disk in vm.stored.machine.definition.disks {
            tracking.saved[disk.name] = baseline.changes(of: disk.name, since: parent)
            baseline.set([], of: disk.name, since: point, plan: plan)
        }
        // A canceled backup may have lost the lock to a start.
        try Task.checkCancellation()
        vm.note { $0.backupBaseline = baseline }
        tracking.bitmap = ChangeTracker.backupBitmap(of: plan, point: point)
        return tracking
    }

    /// Begins the backup of a running VM, before its snapshot. The caller holds the operation lock.
    static func begin(
        _ vm: isolated some VMHandle, in local: LocalMachine, for plan: BackupPlanName, since parentBitmap: String?
    ) async throws -> Self {
        let (tracker, parent) = (ChangeTracker(local, for: .backup(plan)), ChangeTracker.point(ofBackupBitmap: parentBitmap))
        var baseline = vm.stored.backupBaseline
        baseline?.removeBackups(of: plan, except: parent)
        if baseline?.isEmpty == true { baseline = nil }
        if baseline != vm.stored.backupBaseline { vm.note { $0.backupBaseline = baseline } }
        let sinceStart = try await ChangeTracker(local, for: .backupBaseline).keep(only: Set([baseline?.bitmap].compactMap(\.self)))
        let parents = try await tracker.recordingBitmaps(named: parentBitmap)
        try await tracker.keep(only: Set(parents.map(\.point)))
        // The new bitmap starts before the snapshot, and the copies stop after it, so no write is missed. All disks use the same name.
        var tracking = Self()
        tracking.bitmap = try await tracker.begin(UUID()).values.first
        for bitmap in parents { tracking.exported[bitmap.disk] = try await tracker.copy(bitmap) }
        for bitmap in sinceStart {
            guard let saved = baseline?.changes(of: bitmap.disk, since: parent) else { continue }
            tracking.saved[bitmap.disk] = saved
            tracking.exported[bitmap.disk] = try await tracker.copy(bitmap)
        }
        return tracking
    }

    /// Returns all changes of a running VM since the parent. A disk without an entry must be read completely.
    ///
    /// - Parameter readers: Connections with the bitmaps of ``exported``.
    func changes(of readers: [String: NBDReader]) async throws -> [String: [Range<UInt64>]] {
        var changes: [String: [Range<UInt64>]] = [:]
        for (disk, reader) in readers where reader.knowsChanges {
            let written = try await FileCalls(about: "Disk \(disk)").run(within: .seconds(120)) { try reader.changes() }
            var union = DiskRanges()
            union.insert(written + saved[disk, default: []], of: disk)
            changes[disk] = union[disk]
        }
        return changes
    }
}
