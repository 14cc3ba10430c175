import ClusterModel
import Executors

/// Provides this node's view of the replicated configuration, and waits for conditions on it.
package protocol ConfigurationSource: Sendable {
    /// The configuration and the partition; nil while the cluster engine is not running.
    var view: ClusterMember.View? { get async }
    /// Signaled after each change of ``view``; nil for a source that must be polled.
    var viewChanges: Broadcast? { get }
}

extension ConfigurationSource {
    /// Evaluates a condition now, after each change of ``view``, and once more at the deadline. It runs on the caller's actor.
    ///
    /// Use `poll` if the condition also reads other state, because a change of that state does not end this wait.
    ///
    /// - Returns: Whether the condition became true. False after the deadline, or if the task was canceled.
    @discardableResult
    package nonisolated(nonsending) func wait<Failure>(
        within limit: Duration?, clock: any WaitClock = MonotonicClock(),
        until condition: nonisolated(nonsending) () async throws(Failure) -> Bool
    ) async throws(Failure) -> Bool {
        guard let viewChanges else { return try await poll(within: limit, every: .milliseconds(20), clock: clock, until: condition) }
        if try await viewChanges.wait(within: limit, clock: clock, until: condition) { return true }
        // Parts of the view, such as the peer lease, expire without a signal.
        return Task.isCancelled ? false : try await condition()
    }

    /// The configuration, if this node has quorum and the whole log. Waits briefly while a membership change settles, so that a node
    /// that joins or leaves does not fail the operations of other nodes.
    package nonisolated(nonsending) func currentConfiguration() async -> ClusterState? {
        var found: ClusterMember.View?
        await wait(within: MembershipStanding.settlingLimit) {
            found = await view
            return found?.standing.isSettling != true
        }
        return found?.standing.isCurrent == true ? found?.state : nil
    }

    /// Waits for a configuration that satisfies a condition.
    ///
    /// - Returns: That configuration; nil after the deadline, or if the task was canceled.
    @discardableResult
    package nonisolated(nonsending) func waitForState<Failure>(
        within limit: Duration?, clock: any WaitClock = MonotonicClock(),
        where condition: (ClusterState) throws(Failure) -> Bool
    ) async throws(Failure) -> ClusterState? {
        var found: ClusterState?
        try await wait(within: limit, clock: clock) { () async throws(Failure) -> Bool in
            if let state = await view?.state, try condition(state) { found = state }
            return found != nil
        }
        return found
    }
}
