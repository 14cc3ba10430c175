import ClusterModel
import Synchronization

/// Connects the component that determines this node's condition with the components that report it or contribute to it.
package final class LocalCondition: Sendable {
    /// Determines the condition from the other facts of the node.
    package typealias Source = @Sendable (NodeFacts) async -> NodeCondition?

    private struct FenceTest {
        var succeeded: Bool
        var time = ContinuousClock.now
    }

    private let source = Mutex<Source?>(nil)
    private let fenceTests = Mutex<[FenceDevice: FenceTest]>([:])

    /// Sets or removes the source.
    package func attach(_ source: Source?) { self.source.withLock { $0 = source } }

    /// The present condition; nil outside a cluster.
    package func current(with facts: NodeFacts) async -> NodeCondition? { await source.withLock { $0 }?(facts) }

    /// Records whether this node could query a fence device.
    package func recordTest(of device: FenceDevice, succeeded: Bool) {
        fenceTests.withLock { $0[device] = FenceTest(succeeded: succeeded) }
    }

    /// The result of a recent test with the same settings; nil if there is none.
    package func testResult(of device: FenceDevice, within age: Duration) -> Bool? {
        fenceTests.withLock { $0[device] }.flatMap { ContinuousClock.now - $0.time < age ? $0.succeeded : nil }
    }
}
