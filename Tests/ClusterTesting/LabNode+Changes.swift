import Foundation
import Lab
import LabTesting
import Testing

extension LabNetwork {
    /// All that a node with one link has: what is away when its switch is restarted.
    static let ofNode = [LabNetwork.cluster, .storage, .migration, .machine]
}

extension LabNode {
    /// Changes `node.yaml` and starts the service anew.
    func reconfigure(_ change: (String) -> String) async throws {
        let file = configurationFolder + "/node.yaml"
        try change(String(contentsOfFile: file, encoding: .utf8)).write(toFile: file, atomically: false, encoding: .utf8)
        let before = member.processes(named: "apusd")
        signal(SIGTERM, processesNamed: "apusd")
        let isNew = try await eventually(within: 60) {
            let now = member.processes(named: "apusd")
            return !now.isEmpty && Set(now).isDisjoint(with: before)
        }
        try #require(isNew)
        try await waitForService(seconds: 90)
    }
}
