import ClusterAPI
import Synchronization

/// Caches why this node cannot use a file share, for its condition. Readers never wait for a file server.
package final class ShareFaults: Sendable {
    private let faults = Mutex<[String: String]>([:])

    package init() {}

    /// The cause and remedy for each failed share, by name; nil if no share has failed.
    package var current: [String: String]? { faults.withLock { $0.isEmpty ? nil : $0 } }

    package func update(from mounts: [String: ShareMount]) {
        faults.withLock { $0 = mounts.compactMapValues { $0.state == .failed ? $0.problem : nil } }
    }
}
