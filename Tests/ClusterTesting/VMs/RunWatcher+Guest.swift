import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

extension RunWatcher {
    /// Runs a story under watch. Fails the test when two QEMUs ever let the guest run at the same time.
    ///
    /// - Parameter allowed: See ``overlap(beyond:)``.
    static func during(
        _ machine: GuestMachine, overlapping allowed: Duration = .zero, _ story: (RunWatcher) async throws -> Void
    ) async throws {
        let nodes = try ClusterStage.nodes.map { try machine.stage.node($0) }
        let (_, watcher) = try await during(machine.id, named: machine.name, on: nodes) { watcher in
            try #require(!watcher.runs.isEmpty, "No QEMU was seen running.")
            do { try await story(watcher) } catch {
                // The lab is gone when the failure is read.
                for node in nodes {
                    let lines = try String(contentsOfFile: node.serviceLog, encoding: .utf8).split(separator: "\n").suffix(8)
                    Issue.record("\(node.name): \(lines.map { $0.prefix(175) }.joined(separator: " | "))")
                }
                throw error
            }
        }
        guard let overlap = watcher.overlap(beyond: allowed) else { return }
        Issue.record("\(overlap); \(await machine.story())")
        for excerpt in try watcher.logExcerpts() { Issue.record("\(excerpt)") }
    }
}
