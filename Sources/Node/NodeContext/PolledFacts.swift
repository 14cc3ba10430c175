import ClusterModel
import Executors
import Synchronization

/// The facts that the leader collects from all nodes every 5 seconds. On other nodes they are missing or old.
package final class PolledFacts: Sendable {
    /// Signals each completed poll to one reader.
    package let updates = Inbox<Void>(keepsLast: true)
    private let poll = Mutex<(facts: [NodeID: NodeFacts], time: ContinuousClock.Instant)?>(nil)

    package init() {}

    /// The facts of the nodes that were up and responded; nil before the first poll.
    package var latest: (facts: [NodeID: NodeFacts], age: Duration)? { poll.withLock { $0 }.map { ($0.facts, .now - $0.time) } }

    /// Stores the result of a poll.
    package func publish(_ facts: [NodeID: NodeFacts]) {
        poll.withLock { $0 = (facts, .now) }
        updates.put(())
    }
}
