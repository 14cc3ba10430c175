import Executors
import Foundation
import Synchronization

/// Limits the first copies that run on a node at once, so that they leave bandwidth for guests and cutovers.
final class CopySlots: Sendable {
    static let count = 2
    private let queue = Mutex<[UUID]>([])
    /// Signaled when an import leaves the queue.
    let releases = Broadcast()

    /// Adds the import to the queue if it is not in it, and returns whether it may copy.
    func request(for id: UUID) -> Bool {
        queue.withLock { queue in
            if !queue.contains(id) { queue.append(id) }
            return queue.prefix(Self.count).contains(id)
        }
    }

    /// Removes the import from the queue.
    func release(_ id: UUID) {
        queue.withLock { $0.removeAll { $0 == id } }
        releases.signal()
    }
}
