import ClusterModel
import Lab
import LabTesting
import Testing

extension RunWatcher {
    /// Runs a test under watch. Fails it when two QEMUs ever let the guest run at the same time.
    ///
    /// - Parameter allowed: See ``overlap(beyond:)``.
    static func during<Result>(
        _ machine: MovingMachine, overlapping allowed: Duration = .zero, _ body: () async throws -> Result
    ) async throws -> Result {
        let nodes = try Stage.nodes.map { try machine.lab.node($0.rawValue) }
        let (result, watcher) = try await during(machine.id, named: machine.name, on: nodes) { _ in try await body() }
        #expect(!watcher.runs.isEmpty, "No QEMU was seen running.")
        if let overlap = watcher.overlap(beyond: allowed) {
            for finding in try [overlap] + watcher.logExcerpts() { Issue.record("\(finding)") }
        }
        return result
    }
}
