import ClusterModel
import ClusterRules
import Executors
import Logging

extension ClusterMember {
    /// How long the others may take until they can go on without this node: one may have to catch up first.
    private static let leaveLimit = Duration.seconds(10)
    /// A node that is back says so within a second. One that says nothing for longer is about to leave as well.
    private static let returnLimit = Duration.seconds(3)

    /// Corosync counts anew whenever it reads its configuration, and has no quorum for a moment then.
    private static let countLimit = Duration.seconds(1)
    /// How long that must have lasted. The other Corosyncs tell their votes a moment after they read the file, and one of them that meets a
    /// change of membership before has no quorum until it reads the file again (measured with 3.1.7, from 0.02 to 0.2 s).
    private static let settlingTime = Duration.milliseconds(500)

    /// Says in the log that this node stops, and waits until the others have the votes to go on without it.
    ///
    /// Does nothing where nobody can go on anyway: there is no quorum, the cluster is destroyed, or this is the last node.
    ///
    /// - Parameter isForGood: It will not come back, so it keeps no vote.
    /// - Returns: False when the others would be left without a majority. This node takes part as before then.
    func takeLeave(isForGood: Bool, reason: String) async -> Bool {
        isLeaving = true
        // A separate task, because a service that stops must still hand over its vote. The limits end the task.
        isLeaving = await Task { await leave(isForGood: isForGood, reason: reason) }.value == true
        return isLeaving
    }

    private func leave(isForGood: Bool, reason: String) async -> Bool? {
        let start = ContinuousClock.now
        var quorateAt = start
        var settledSince: ContinuousClock.Instant?
        return await poll(within: nil, every: .milliseconds(100)) { () -> Bool? in
            let now = ContinuousClock.now
            if standing.mayAct { quorateAt = now }
            guard now - quorateAt < Self.countLimit else { return true }
            let step = LeaveRules.nextStep(
                of: settings.node, isForGood: isForGood, reason: reason, in: configuration, present: votersPresent,
                countsComing: now - start < Self.returnLimit)
            // Corosync has to count by the new votes as well, or the others lose quorum until it does.
            if step == .done, now - start >= Self.leaveLimit || standing.ring.count <= 1 { return true }
            if step == .done, await isSettled() {
                let since = settledSince ?? now
                settledSince = since
                if now - since >= Self.settlingTime { return true }
            } else {
                settledSince = nil
            }
            if now - start >= Self.leaveLimit { return false }
            if standing.mayAct, case .order(let command) = step {
                do throws(MembershipError) { _ = try await propose(command) } catch {
                    // The leader looks after the votes too, and may have been first.
                    logger.debug("a step of leaving the cluster failed", metadata: ["reason": "\(error)"])
                }
            }
            return nil
        }
    }
}
