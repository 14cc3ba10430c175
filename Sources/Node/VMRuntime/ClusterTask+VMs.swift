import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import Validation

// Migrations, backups and VM creations as entries of the task list.

extension ClusterTask {
    init(_ migration: MigrationStatus, requestedBy: String?, now: Date) {
        let (order, progress, record) = (migration.order, migration.progress, migration.record)
        let sent = progress.totalBytes > 0 ? 1 - Double(progress.remainingBytes) / Double(progress.totalBytes) : 0
        let hasFailed = record.map { $0.outcome != .completed } ?? false
        self.init(
            id: migration.id, kind: .migration, subject: order.vm.rawValue, node: order.site == nil ? order.destination : migration.source,
            title: "Migrating \(order.vm) to \(order.target)", step: record == nil ? progress.phase.words : nil,
            fraction: record == nil ? min(max(sent, 0), 1) : nil,
            startedAt: record?.startedAt ?? now.addingTimeInterval(-progress.elapsedMilliseconds / 1_000),
            endedAt: record.map { $0.startedAt.addingTimeInterval($0.totalMilliseconds / 1_000) }, outcome: record?.outcome.ofTask,
            problem: hasFailed ? record?.message : nil, requestedBy: record?.requestedBy ?? requestedBy, canCancel: record == nil)
    }

    init(_ backup: Backup, on node: NodeName) {
        self.init(
            id: backup.id, kind: .change, subject: backup.machine.rawValue, node: node,
            title: "Backing up \(backup.machine) to \(backup.folder)", fraction: backup.endedAt == nil ? backup.progress.fraction : nil,
            startedAt: backup.beganAt, endedAt: backup.endedAt,
            outcome: backup.outcome, problem: backup.problem, requestedBy: backup.requestedBy, canCancel: backup.endedAt == nil)
    }

    init(_ creation: Creation, of name: VMName, on node: NodeName) {
        self.init(
            id: creation.id, kind: .creation, subject: name.rawValue, node: node, title: "Creating \(name)",
            step: creation.progress.note, fraction: creation.progress.fraction, startedAt: creation.beganAt,
            requestedBy: creation.requestedBy)
    }
}

extension MigrationOutcome {
    fileprivate var ofTask: ClusterTask.Outcome {
        switch self {
        case .completed: .done
        case .failed, .lost: .failed
        case .cancelled: .cancelled
        }
    }
}

extension MigrationPhase {
    fileprivate var words: String {
        switch self {
        case .queued: "Queued"
        case .preparing: "Preparing"
        case .transferring: "Transferring memory"
        case .preSwitchover, .deviceState, .committing, .resuming: "Switching over"
        case .postCopy: "Running on the destination, fetching the remaining memory"
        case .completed: "Completed"
        case .failed: "Failed"
        case .cancelled: "Canceled"
        }
    }
}
