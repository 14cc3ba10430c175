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
        let begin = #"exec "$0" relay --to 10.72.0.254 --order-socket "$1" >/dev/null 2>&1 </dev/null"#
        try #require(try await lab.san.exec(["setsid", "--fork", "sh", "-c", begin, lab.tools.client, Self.socket]).isSuccess)
        for node in lab.nodes where only == nil || node.name == only {
            node.signal(SIGKILL, processesNamed: "apus-diskd")
            try await node.reconfigure { $0.replacing("10.72.0.254:3260", with: "10.72.0.254:3261") }
        }
    }

    /// - Parameter order: As `apus-lab-client relay --help` has it.
    func order(_ order: String) async throws {
        let lab = try #require(self.lab.withLock { $0 })
        try await lab.san.check([lab.tools.client, "order", Self.socket] + order.split(separator: " ").map(String.init))
    }
}
