import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct TasksCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "tasks", abstract: "List running and finished tasks, newest first.",
        discussion: """
            Each node keeps its last 500 tasks across restarts. The tasks of an unreachable node can be missing until it returns. \
            To follow or cancel a task, see `apus task`.

            EXAMPLES
              apus tasks
              apus tasks web                     list the tasks of the VM web
              apus tasks --failed --limit 10
            """)
    @Argument(help: "Show only the tasks of this VM, node, image or repository.") var subject: String?
    @Flag(help: "Show only failed tasks.") var failed = false
    @Option(help: ArgumentHelp("The maximum number of tasks to show.", valueName: "number")) var limit = 50
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard limit > 0 else { throw ValidationError("--limit must be at least 1.") }
    }

    func run(asking client: NodeClient) async throws {
        let matching = try await client.call(Endpoints.taskHistory).filter {
            (subject ?? $0.subject) == $0.subject && (!failed || $0.outcome == .failed)
        }
        let tasks = Array(matching.prefix(limit))
        try show(tasks) {
            Self.text(tasks, now: Date())
                + (matching.count > limit ? "\nShowing \(limit) of \(matching.count) tasks. Use --limit to see more." : "")
        }
    }

    private static func text(_ tasks: [ClusterTask], now: Date) -> String {
        var table = Table("STARTED", ">DURATION", "USER", "NODE", "RESULT", "ID", "TASK", "DETAILS")
        for task in tasks {
            let seconds = max((task.endedAt ?? now).timeIntervalSince(task.startedAt), 0)
            table.add(
                Units.time(task.startedAt), Units.milliseconds(seconds * 1_000),
                TaskText.user(task), task.node?.rawValue,
                TaskText.state(task), TaskText.id(task), task.title, task.problem ?? TaskText.progress(task))
        }
        return table.text(none: "No tasks found.")
    }
}
