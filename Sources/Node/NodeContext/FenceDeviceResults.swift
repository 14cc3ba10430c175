import ClusterModel
import ClusterRules
import DurableFiles
import Foundation
import Logging
import Synchronization

/// This node's results for the fence devices of the other nodes. The failures are stored, so they survive a restart.
package final class FenceDeviceResults: Sendable {
    private struct Stored: Codable {
        var version = 1
        /// Node IDs are unique only within a cluster.
        var cluster: UUID
        var failed: [NodeID]
    }
    private struct State {
        var cluster: UUID?
        var health = FenceDeviceHealth()
        /// The failures that are in the file.
        var saved: Set<NodeID> = []
    }

    private let file: String
    private let logger: Logger
    private let start = ContinuousClock.now
    private let state = Mutex(State())

    /// - Parameter directory: The node's state directory.
    package init(directory: String, logger: Logger) { (file, self.logger) = (directory + "/fence-devices.json", logger) }

    /// Records the result of a test or a fence.
    package func record(_ succeeded: Bool, for node: ClusterNode, in cluster: ClusterState) {
        update(in: cluster) { $0.record(succeeded, for: node, at: $1) }
    }

    /// Reads or changes the results, and stores the failures if they have changed.
    ///
    /// - Parameter body: Also receives the time since the node service started.
    package func update<Value>(in cluster: ClusterState, _ body: (inout FenceDeviceHealth, Duration) -> Value) -> Value {
        state.withLock { state in
            let now = ContinuousClock.now - start
            // The configuration is empty until the node has loaded it.
            guard let id = cluster.identity?.id else {
                var unknown = FenceDeviceHealth()
                return body(&unknown, now)
            }
            if state.cluster != id {
                let failed = load(of: id, nodes: cluster.nodes.keys)
                state = State(cluster: id, health: FenceDeviceHealth(failed: failed), saved: failed)
            }
            let value = body(&state.health, now)
            if state.health.failed != state.saved, save(Stored(cluster: id, failed: state.health.failed.sorted())) {
                state.saved = state.health.failed
            }
            return value
        }
    }

    private func load(of cluster: UUID, nodes: some Sequence<NodeID>) -> Set<NodeID> {
        guard FileManager.default.fileExists(atPath: file) else { return [] }
        do {
            let stored = try JSONDecoder().decode(Stored.self, from: Data(contentsOf: URL(filePath: file)))
            return stored.cluster == cluster ? Set(stored.failed) : []
        } catch {
            logger.warning("cannot read the fence device results, testing all devices again", metadata: ["reason": "\(error)"])
            return Set(nodes)
        }
    }

    private func save(_ stored: Stored) -> Bool {
        do {
            try DurableFile.replace(file, with: [UInt8](try JSONEncoder().encode(stored)))
            return true
        } catch {
            logger.warning("cannot store the fence device results, will retry", metadata: ["reason": "\(error)"])
            return false
        }
    }
}
