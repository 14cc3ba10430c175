import ClusterAPI
import ClusterModel
import NodeClient

extension RemoteCommand {
    /// Shows a change step by step until it has ended.
    ///
    /// - Throws: ``CommandFailure`` if the change failed, and ``APIError`` if it could not be followed.
    func follow(_ first: ClusterChange, asking client: NodeClient) async throws {
        let change = try await Reader.whilePresent {
            try await client.wait(for: first) { if !connection.json { Console.progress("  \($0)\n") } }
        }
        if connection.json { try Console.print(json: change) }
        guard change.outcome == .done else {
            throw CommandFailure(message: connection.json ? nil : change.message ?? "The operation failed.")
        }
        if !connection.json { Console.print(change.message ?? "Done.") }
    }

    /// Has a machine made, and tells how far it is and what came of it.
    func create(_ request: CreateMachineRequest, asking client: NodeClient) async throws {
        var request = request
        request.startsOnBestNode = true
        let status = try await CreateMachine.showingProgress(of: request.definition.name, asking: client) {
            try await client.createMachine(request)
        }
        try show(status) { "\(status.machine.definition.spelledName) was created. \(status.nextStep)" }
    }
}
