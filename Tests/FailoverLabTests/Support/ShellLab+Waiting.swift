import ClusterAPI
import ClusterModel
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension ShellLab {
    /// Repeats a command until its output contains all texts. The output ends with `exit CODE`.
    func wait(for texts: String..., command: String = "apus cluster protection", within seconds: Double = 180) async throws {
        var output = ""
        try await requireEventually(within: seconds, every: 1_000, "\(texts): \(output)") {
            output = try await run("\(command) && echo exit 0 || echo exit $?")
            return texts.allSatisfy { output.contains($0) }
        }
    }

    /// Expects that a node runs a VM within four minutes.
    func expectRunningVM(on node: LabNode, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let client = node.client.waiting(.seconds(60))
        var statuses: [VMStatus] = []
        try await expectEventually(
            within: 240, every: 1_000, "\(statuses.map { "\($0.state) \($0.note ?? "")" })", sourceLocation: sourceLocation
        ) {
            statuses = try await client.machines()
            return statuses.contains { $0.state == .running && $0.owner == node.name }
        }
    }
}
