import ClusterModel
import Synchronization

/// Connects the component that determines this node's condition with the components that report or use it.
package final class LocalCondition: Sendable {
    /// Determines the condition from the other facts of the node.
    package typealias Source = @Sendable (NodeFacts) async -> NodeCondition?

    private let source = Mutex<Source?>(nil)
    private let reported = Mutex<NodeFacts?>(nil)

    /// Sets or removes the source.
    package func attach(_ source: Source?) { self.source.withLock { $0 = source } }

    /// The present condition; nil outside a cluster.
    package func current(with facts: NodeFacts) async -> NodeCondition? {
        var facts = facts
        facts.condition = await source.withLock { $0 }?(facts)
        reported.withLock { [facts] in $0 = facts.condition == nil ? nil : facts }
        return facts.condition
    }

    /// The facts that this node reported last, usually to the leader within the last 5 seconds; nil if they had no condition.
    package var lastReported: NodeFacts? { reported.withLock { $0 } }
}
