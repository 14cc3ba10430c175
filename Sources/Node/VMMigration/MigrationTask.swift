import ClusterAPI
import ClusterModel
import Foundation

/// Represents migrations and site moves as jobs and as entries of the task list.
package enum MigrationTask {
    /// Creates the job of a migration.
    ///
    /// - Parameter detail: The object that controls the migration.
    package static func job(_ id: UUID, _ order: MigrationOrder, detail: any Sendable) -> Job {
        let job = Job(
            order.site == nil ? .migration : .siteMove, id: id, kind: .migration, subject: order.vm.rawValue, title: title(order),
            operation: Endpoints.cancelMigration.description, detail: detail)
        if order.site == nil { job.update { $0.node = order.destination } }
        return job
    }

    /// The progress of the current pass over the memory.
    package static func progress(_ progress: MigrationProgress) -> JobProgress {
        guard progress.totalBytes > 0 else { return JobProgress(step: progress.note ?? progress.phase.step, fraction: 0) }
        return JobProgress(
            step: progress.phase.step, completedBytes: progress.totalBytes - min(progress.remainingBytes, progress.totalBytes),
            totalBytes: progress.totalBytes, bytesPerSecond: progress.bytesPerSecond)
    }

    /// The task of a migration whose outcome a restarted node service is still determining.
    package static func recovering(_ id: UUID, _ order: MigrationOrder, from source: NodeName, startedAt: Date) -> ClusterTask {
        ClusterTask(
            id: id, kind: .migration, subject: order.vm.rawValue, node: order.site == nil ? order.destination : source, title: title(order),
            step: "Recovering after a restart of the node service", startedAt: startedAt, canCancel: false)
    }

    /// The task of a finished migration.
    package static func finished(_ record: MigrationRecord) -> ClusterTask {
        var task = recovering(record.id, record.order, from: record.source, startedAt: record.startedAt)
        (task.step, task.requestedBy) = (nil, record.requestedBy)
        task.endedAt = record.startedAt.addingTimeInterval(record.totalMilliseconds / 1_000)
        switch record.outcome {
        case .completed: task.outcome = .done
        case .failed, .lost: (task.outcome, task.problem) = (.failed, record.message)
        case .cancelled: (task.outcome, task.problem) = (.cancelled, record.message)
        }
        return task
    }

    private static func title(_ order: MigrationOrder) -> String { "Migrating \(order.vm) to \(order.target)" }
}

extension MigrationPhase {
    fileprivate var step: String {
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
