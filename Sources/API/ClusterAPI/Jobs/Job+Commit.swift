import ClusterModel
import Foundation

extension Job {
    /// The receipt that is written with the log commands of the calling code.
    @TaskLocal public static var receipt: TaskReceipt?

    /// Runs `commit`, which writes the one log entry that completes a request, and adds the receipt of the task to that entry.
    ///
    /// - Parameters:
    ///   - operations: The requests that the entry completes. For other requests, it is only a step and gets no receipt.
    ///   - subject: The name of the VM or image after the change.
    ///   - snapshot: The snapshot that the entry creates.
    public nonisolated(nonsending) static func completing(
        _ operations: EndpointDescription?..., subject: some CustomStringConvertible, snapshot: SnapshotName? = nil,
        commit: nonisolated(nonsending) () async throws -> Void
    ) async throws {
        guard let task = current?.request?.summary, let operation = task.operation,
            operations.contains(where: { $0?.description == operation })
        else { return try await commit() }
        let receipt = TaskReceipt(
            id: task.id, operation: operation, title: task.title, subject: subject.description, snapshot: snapshot, user: task.requestedBy,
            time: WallTime(Date()))
        try await $receipt.withValue(receipt) { try await commit() }
    }
}

extension PowerChange {
    /// The request that this change completes. Starting and resuming are complete only when the guest runs.
    public var completedOperation: EndpointDescription? {
        switch self {
        case .save: Endpoints.saveMachine.description
        case .discardSavedState: Endpoints.discardSavedState.description
        case .addSnapshot: Endpoints.takeSnapshot.description
        case .removeSnapshot: Endpoints.deleteSnapshot.description
        case .revert: Endpoints.revertMachine.description
        case .pause: Endpoints.pauseMachine.description
        case .reset: Endpoints.resetMachine.description
        case .restart: Endpoints.restartMachine.description
        case .resume, .restore, .boot: nil
        }
    }

    /// The snapshot that this change creates.
    public var addedSnapshot: SnapshotName? { if case .addSnapshot(let name, _) = self { name } else { nil } }
}
