import ClusterAPI
import ClusterModel
import Foundation
import Validation

// Every kind of long work, as the one list of all has it.

extension ClusterTask {
    init(_ migration: MigrationStatus, now: Date) {
        let (order, progress, record) = (migration.order, migration.progress, migration.record)
        let sent = progress.totalBytes > 0 ? 1 - Double(progress.remainingBytes) / Double(progress.totalBytes) : 0
        let hasFailed = record.map { $0.outcome != .completed } ?? false
        self.init(
            id: migration.id, kind: .migration, subject: order.vm.rawValue, node: order.destination,
            title: "Migrating \(order.vm) to \(order.destination)", step: record == nil ? progress.phase.words : nil,
            fraction: record == nil ? min(max(sent, 0), 1) : nil,
            startedAt: record?.startedAt ?? now.addingTimeInterval(-progress.elapsedMilliseconds / 1_000),
            endedAt: record.map { $0.startedAt.addingTimeInterval($0.totalMilliseconds / 1_000) }, outcome: record?.outcome.ofTask,
            problem: hasFailed ? record?.message : nil, canCancel: record == nil)
    }

    init(_ entry: WorkEntry<ClusterChange>, on node: NodeName) {
        let change = entry.status
        self.init(
            id: change.id, kind: change.kind == .drainNode ? .drain : .change, subject: change.subject, node: node,
            title: change.kind.title(of: change.subject), step: change.outcome == nil ? change.steps.last?.text : change.message,
            startedAt: entry.beganAt, endedAt: entry.endedAt, outcome: change.outcome.map { $0 == .done ? .done : .failed },
            problem: change.outcome == .failed ? change.message : nil, requestedBy: entry.requestedBy,
            canCancel: change.kind == .drainNode && change.outcome == nil)
    }

    package init(_ entry: WorkEntry<ValidationStatus>, on node: NodeName) {
        let run = entry.status
        let (done, all) = run.tests.reduce((0, 0)) { ($0.0 + $1.finishedSteps, $0.1 + $1.steps) }
        let outcome: Outcome = run.verdict == .cancelled ? .cancelled : run.problem == nil ? .done : .failed
        self.init(
            id: run.id, kind: .validation, subject: run.nodes.map(\.rawValue).joined(separator: ", "), node: node,
            title: "Validating the configuration", step: run.sentence ?? run.tests.first { $0.state == .running }?.title,
            fraction: all > 0 && entry.endedAt == nil ? Double(done) / Double(all) : nil, startedAt: entry.beganAt, endedAt: entry.endedAt,
            outcome: entry.endedAt == nil ? nil : outcome, problem: run.problem, requestedBy: entry.requestedBy,
            canCancel: entry.endedAt == nil)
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

extension ClusterChange.Kind {
    /// - Parameter subject: ``ClusterChange/subject``.
    fileprivate func title(of subject: String) -> String {
        switch self {
        case .createCluster: "Creating cluster \(subject)"
        case .addNode: "Adding \(subject)"
        case .evictNode: "Evicting \(subject)"
        case .stopNode: "Stopping \(subject)"
        case .startNode: "Starting \(subject)"
        case .pauseNode: "Pausing \(subject)"
        case .drainNode: "Draining \(subject)"
        case .resumeNode: "Resuming \(subject)"
        case .confirmNodeOff: "Confirming that \(subject) is off"
        case .fenceNode: "Fencing \(subject)"
        case .destroyCluster: "Destroying cluster \(subject)"
        case .setWitness: "Changing the witness"
        case .shutDownCluster: "Shutting down all VMs of \(subject)"
        case .restoreCluster: "Restoring cluster \(subject)"
        }
    }
}
