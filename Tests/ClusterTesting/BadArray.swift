import ClusterModel
import Foundation
import Lab
import LabTesting
import Synchronization
import Testing

/// A relay in front of the lab's SAN, through which all nodes go.
final class BadArray: Sendable {
    private static let socket = "/run/relay.sock"
    private let lab = Mutex<Lab?>(nil)

    /// - Parameter only: The only node that uses the relay; nil for all.
    func stand(before lab: Lab, only: NodeName? = nil) async throws {
        self.lab.withLock { $0 = lab }
        try await lab.startRelay(["--order-socket", Self.socket], for: lab.nodes.filter { only == nil || $0.name == only })
    }

    /// - Parameter order: As `apus-lab-client relay --help` has it.
    func order(_ order: String) async throws {
        let lab = try #require(self.lab.withLock { $0 })
        try await lab.san.check([lab.tools.client, "order", Self.socket] + order.split(separator: " ").map(String.init))
    }
}

extension Lab {
    /// Starts `apus-lab-client relay` in front of the SAN, and connects nodes through it.
    func startRelay(_ options: [String], for nodes: [LabNode]) async throws {
        let script = #"exec "$0" relay --to 10.72.0.254 "$@" >/dev/null 2>&1 </dev/null"#
        try await san.check(["setsid", "--fork", "sh", "-c", script, tools.client] + options)
        for node in nodes {
            node.signal(SIGKILL, processesNamed: "apus-diskd")
            try await node.reconfigure { $0.replacing("10.72.0.254:3260", with: "10.72.0.254:3261") }
        }
    }
}
