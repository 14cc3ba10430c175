import ClusterAPI
import ClusterModel
import NodeClient

extension RemoteCommand {
    /// Shows a change step by step until it has ended; survives a moment without the node service.
    ///
    /// - Throws: ``CommandFailure`` with the reason when it failed, or could not be followed.
    func follow(_ first: ClusterChange, asking client: NodeClient) async throws {
        try await Reader.whilePresent { try await watch(first, asking: client) }
    }

    private func watch(_ first: ClusterChange, asking client: NodeClient) async throws {
        var shown = 0
        var giveUp = ContinuousClock.now + client.reconnectTimeout
        var failure: APIError?
        while ContinuousClock.now < giveUp {
            do {
                for try await change in try await client.follow(Endpoints.followChange, first.id) {
                    giveUp = .now + client.reconnectTimeout
                    if !connection.json {
                        for step in change.steps.dropFirst(shown) { Console.progress("  \(step.text)\n") }
                        shown = change.steps.count
                    }
                    if change.outcome != nil { return try finish(change) }
                }
                failure = APIError(.unreachable, "The node service stopped reporting progress.")
            } catch let failure as CommandFailure {
                throw failure
            } catch {
                let reason = error as? APIError ?? APIError(.failed, String(describing: error))
                if reason.code == .notFound { return try await finishAfterRestart(first, asking: client) }
                guard [.unreachable, .timeout].contains(reason.code) else { throw reason }
                failure = reason
            }
            try await Task.sleep(for: .milliseconds(300))
        }
        throw CommandFailure(message: "\(failure?.message ?? "Cannot track the progress of the operation.") See: apus cluster status")
    }

    /// A restarted node service has only the outcome, in its task history.
    private func finishAfterRestart(_ first: ClusterChange, asking client: NodeClient) async throws {
        let task = try await client.wait(for: first.id).task
        var change = first
        (change.outcome, change.message) = (task.outcome == .done ? .done : .failed, task.problem ?? task.step)
        try finish(change)
    }

    private func finish(_ change: ClusterChange) throws {
        if connection.json { try Console.print(json: change) }
        guard change.outcome == .done else {
            throw CommandFailure(message: connection.json ? nil : change.message ?? "The operation failed.")
        }
        if !connection.json { Console.print(change.message ?? "Done.") }
    }

    /// Has a machine made, and tells how far it is and what came of it.
    func create(_ request: CreateMachineRequest, asking client: NodeClient) async throws {
        let status = try await CreateMachine.showingProgress(of: request.definition.name, asking: client) {
            try await request.withPlacement { try await client.createMachine($0) }
        }
        try show(status) { "\(status.machine.name) was created. Start it with: apus vm start \(status.machine.name)" }
    }
}
