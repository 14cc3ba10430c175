import Foundation
import Lab

extension LabNode {
    /// Runs a program on the node and returns its standard output. Throws if the program fails.
    @discardableResult
    public func check(_ words: [String], seconds: Int = 60) async throws -> String { try await member.check(words, seconds: seconds) }

    /// Stops the node service with a signal, and waits until the lab has restarted it and it responds.
    public func restartService(with number: Int32, seconds: Int = 90) async throws {
        let before = member.processes(named: "apusd")
        signal(number, processesNamed: "apusd")
        let hasRestarted = try await eventually(within: 60) {
            let now = member.processes(named: "apusd")
            return !now.isEmpty && Set(now).isDisjoint(with: before)
        }
        guard hasRestarted else { throw Unexpected("The node service of \(name) did not restart.") }
        try await waitForService(seconds: seconds)
    }

    /// Changes `node.yaml` and restarts the node service.
    public func reconfigure(_ change: (String) -> String) async throws {
        let file = configurationFolder + "/node.yaml"
        try change(String(contentsOfFile: file, encoding: .utf8)).write(toFile: file, atomically: false, encoding: .utf8)
        try await restartService(with: SIGTERM)
    }
}
