import ArgumentParser
import ClusterAPI
import Foundation
import NodeClient

extension RemoteCommand {
    /// Prints a task that was started with `--detach`.
    func show(detached task: ClusterTask) throws {
        guard task.outcome == nil else { return try show(task, of: task, expecting: .done) }
        try show(task) { "Started task \(TaskText.id(task)): \(task.title). \(TaskText.commands(for: task))" }
    }

    /// Follows a task, and fails unless it ends with the expected outcome.
    func wait(for id: UUID, expecting outcome: ClusterTask.Outcome, with client: NodeClient) async throws {
        let report = try await OrderProgress.showingTask { try await client.wait(for: id) }
        try show(report, of: report.task, expecting: outcome)
    }

    private func show(_ value: some Encodable, of task: ClusterTask, expecting outcome: ClusterTask.Outcome) throws {
        if task.outcome == outcome { return try show(value) { "\(task.title): \(TaskText.state(task))." } }
        if connection.json { try Console.print(json: value) }
        throw CommandFailure(message: task.problem ?? "The task \"\(task.title)\" completed before it could be canceled.")
    }
}
