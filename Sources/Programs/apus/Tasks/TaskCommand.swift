import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct TaskCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "task", abstract: "Show, follow or cancel a task.",
        discussion: """
            Long operations run as tasks, which continue when the command exits. You can use these commands on any node. To list the \
            tasks with their IDs, run `apus tasks`.

            EXAMPLES
              apus vm move-disks web fast --detach
              apus task follow 3f2a9c1e
              apus task cancel 3f2a9c1e
            """,
        subcommands: [Show.self, Follow.self, Cancel.self])

    struct Show: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the progress or result of a task.",
            discussion: """
                EXAMPLE
                  apus task show 3f2a9c1e
                """)
        @OptionGroup var task: TaskSelection
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let report = try await client.call(Endpoints.task, task.resolve(with: client))
            try show(report) { TaskText.details(report.task) }
        }
    }

    struct Follow: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "follow", abstract: "Show the progress of a task until it finishes.",
            discussion: """
                The exit code is 1 if the task fails or is canceled. Ctrl-C exits without canceling the task.

                EXAMPLE
                  apus task follow 3f2a9c1e
                """)
        @OptionGroup var task: TaskSelection
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            try await wait(for: task.resolve(with: client), expecting: .done, with: client)
        }
    }

    struct Cancel: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel", abstract: "Cancel a task and wait for its cleanup.",
            discussion: """
                A task that is about to finish can still succeed. The exit code is then 1.

                EXAMPLE
                  apus task cancel 3f2a9c1e
                """)
        @OptionGroup var task: TaskSelection
        @Flag(help: "Do not wait for the cleanup.") var detach = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let id = try await task.resolve(with: client)
            try await client.call(Endpoints.cancelTask, id)
            guard detach else { return try await wait(for: id, expecting: .cancelled, with: client) }
            let report = try await client.call(Endpoints.task, id)
            try show(report) { "Requested the cancellation. To see the result, run: apus task follow \(TaskText.id(report.task))" }
        }
    }
}

/// The argument that identifies a task.
struct TaskSelection: ParsableArguments {
    @Argument(help: "The ID of the task as `apus tasks` shows it, or its full UUID.") var id: String

    func validate() throws {
        guard id.wholeMatch(of: /[0-9a-fA-F-]{4,36}/) != nil else {
            throw ValidationError("\"\(id)\" is not a task ID. Specify at least the first 4 characters of an ID from `apus tasks`.")
        }
    }

    func resolve(with client: NodeClient) async throws -> UUID {
        if let full = UUID(uuidString: id) { return full }
        let matches = try await client.call(Endpoints.taskHistory).map(\.id).filter { $0.uuidString.hasPrefix(id.uppercased()) }
        guard let match = matches.first else { throw CommandFailure(message: "There is no task \(id). See: apus tasks") }
        guard matches.count == 1 else {
            throw CommandFailure(
                message: "Several tasks match \(id). Specify one of: \(matches.map { $0.uuidString.lowercased() }.joined(separator: ", "))")
        }
        return match
    }
}

/// The option of commands that start a long task.
struct DetachOption: ParsableArguments {
    @Flag(name: .customLong("detach"), help: "Start the task and print its ID without waiting. See `apus task`.") var isSet = false
}
