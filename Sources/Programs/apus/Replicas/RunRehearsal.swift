import ArgumentParser
import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient

struct RunRehearsal: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a rehearsal now.",
        discussion: """
            Waits for the result, and fails unless the rehearsal passes. Ctrl-C stops waiting, but the rehearsal continues. To cancel it, \
            use `apus task cancel`.

            EXAMPLE
              apus replica rehearsal run weekly
            """)
    @Argument(help: "The name of the rehearsal.", transform: RehearsalName.parse) var name: RehearsalName
    @Flag(help: "Start the rehearsal without waiting for its result.") var detach = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let queued = try await client.call(Endpoints.runRehearsal, name)
        let notice = "Rehearsal \(name) runs in the background. See: apus replica rehearsal show \(name)"
        if detach { return try show(queued) { notice } }
        let step = { @Sendable () async throws -> String? in try await client.call(Endpoints.tasks).first { $0.id == queued.task }?.step }
        let status = try await OrderProgress.showing(step, farewell: notice) { try await awaitEnd(of: queued.task, client) }
        guard let result = status.result, result.id == queued.task else {
            throw CommandFailure(message: "Rehearsal \(name) ended without a result. \(status.abortReason ?? "See: apus events")")
        }
        try show(status) { RehearsalText.details(status) }
        if let problem = result.problem { throw CommandFailure(message: "Rehearsal \(name) failed. \(problem)") }
    }

    /// Also waits for the cleanup, but at most two minutes, because the node of a copy can be down.
    private func awaitEnd(of task: UUID?, _ client: NodeClient) async throws -> RehearsalStatus {
        var cleanupSeconds = 0
        try await Task.sleep(for: .seconds(1))
        let status = try await poll(within: nil, every: .seconds(1)) { () async throws -> RehearsalStatus? in
            guard let status = try await client.call(Endpoints.rehearsals).first(where: { $0.schedule.name == name }) else {
                throw CommandFailure(message: "Rehearsal \(name) was removed.")
            }
            if status.phase == .cleanup { cleanupSeconds += 1 }
            return status.task == nil || status.task != task || cleanupSeconds > 120 ? status : nil
        }
        guard let status else { throw CancellationError() }
        return status
    }
}
