import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import NodeContext
import VMRuntime

extension SiteFailover {
    /// Cancels the current rehearsal, frees its memory and space, and postpones scheduled ones. An error must not stop the real failover.
    func interruptRehearsal() async {
        guard await registry.state?.rehearsals != nil else { return }
        do {
            let change = RehearsalChange.yieldToFailover(reason: "A site failover canceled the rehearsal.")
            try await registry.settle(.changeRehearsals(change: change), requestedBy: requester) { _ in true }
            let state = try await currentState()
            if !state.rehearsalCopies.isEmpty { _ = await removeRehearsalCopies(in: state) }
        } catch { logger.warning("failed to cancel the rehearsal before a failover", metadata: ["error": "\(error)"]) }
    }

    /// Removes the copies of a rehearsal that has ended. Returns false if the leader has to try again.
    func removeRehearsalCopies(in state: ClusterState) async -> Bool {
        let problem: String?
        do {
            // A node that stops responding must not delay a failover for hours.
            let results = try await withTimeout(.seconds(120), clock: clock) { try await removeCopies(state.rehearsalCopies) }
            problem = results.map { $0.compactMap(\.problem).first } ?? "The removal timed out."
        } catch { problem = "\(error)" }
        if let problem { logger.warning("failed to remove the copies of a rehearsal, will retry", metadata: ["error": "\(problem)"]) }
        return problem == nil
    }
}
