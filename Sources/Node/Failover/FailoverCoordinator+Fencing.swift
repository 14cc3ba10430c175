import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import Membership
import NodeContext
import NodeStorage

/// Lost nodes: their machines start elsewhere only when one level of fencing has proved that they write nothing any more.
extension FailoverCoordinator {
    /// How far the fencing of a node is.
    struct Fence {
        var isUnderWay = false
        /// ``ClusterNode/lossIndex`` of the loss that it is for, and since when the node has been out of the ring.
        var loss: UInt64?
        var goneSince: Duration
        /// Since when the attempts have failed.
        var failingSince: Duration?
        /// The device is not asked again before; management boards shut those out who try too often.
        var nextOrder = Duration.zero
        var deviceProblem = ""
        var assessment: LostNodeAssessment?
        /// Since when the volumes have carried the request to stop feeding its watchdog.
        var resetRequest: (loss: UInt64, writtenAt: Duration)?
    }
    /// A session that has just been lost is back sooner: nobody need know of it, and no host is switched off for it.
    private static let telling = Duration.seconds(5)
    private static let escalating = Duration.seconds(3)
    private static let untilNextOrder = Duration.seconds(10)

    /// Lost nodes that nobody is fencing yet. Whoever takes them fences them.
    ///
    /// - Parameter ring: Who is in Corosync's ring now.
    func takeLostNodes(_ state: ClusterState, ring: [NodeID]) -> [NodeID] {
        let lost = state.nodes.values.filter { $0.presence == .lost }.map(\.id).sorted()
        fences = fences.filter { $0.value.isUnderWay || lost.contains($0.key) }
        for node in lost {
            let loss = state.nodes[node]?.lossIndex
            // One that was back for a moment has fed its watchdog.
            var fence = fences[node] ?? Fence(goneSince: clock.now)
            if fence.loss != loss || ring.contains(node) { fence.goneSince = clock.now }
            fence.loss = loss
            fences[node] = fence
        }
        let free = lost.filter { fences[$0]?.isUnderWay != true }
        for node in free { fences[node]?.isUnderWay = true }
        return free
    }

    func fence(_ node: NodeID) async {
        defer { fences[node]?.isUnderWay = false }
        guard let reason = await awaitReasonToFence(node), let state = await log.stateToLead(), state.nodes[node]?.presence == .lost,
            state.nodes[node]?.lossIndex == fences[node]?.assessment?.loss
        else { return }
        let (name, began) = (state.name(of: node), clock.now)
        do {
            let proof = [reason.explanation, try await prove(node, state, reason: reason)].compactMap(\.self).joined(separator: " ")
            let command = ClusterCommand.nodeDown(node: node, presence: .fenced, reason: proof, loss: state.nodes[node]?.lossIndex)
            let outcome = await log.submit(command)
            logger.notice("fenced a failed node", metadata: ["node": "\(name)", "how": "\(proof)", "entry": "\(outcome)"])
            changes.put(())
        } catch {
            let since = fences[node]?.failingSince ?? began
            fences[node]?.failingSince = since
            if let remaining = timeUntilReset(of: node, state), remaining < .seconds(1) {
                // The next regular round would come up to a second after the reset.
                if await clock.sleep(for: remaining) { changes.put(()) }
                return
            }
            // A watchdog's time starts only after the other levels have been tried.
            let telling = Self.telling + (state.nodes[node]?.untilReset ?? .zero)
            guard clock.now - since >= telling, await isLost(node) else { return }
            let remaining =
                state.nfsVolumes.isEmpty
                ? "\(name) may still write through a storage adapter, so it cannot be evicted, and VMs with one cannot fail over. "
                : "\(name) may still write to the volumes on NFS, so it cannot be evicted, and its VMs there cannot fail over. "
            let problem =
                !state.needsPowerFence(node) || state.needsPartialFence(node)
                ? "The VMs of \(name) cannot fail over because \(name) is not fenced and may still write to the volumes. "
                : remaining
            let sentence =
                problem + "See troubleshooting.md: A VM does not fail over. If you are sure that \(name) is powered off, confirm it with: "
                + "apus node confirm-off \(name)"
            guard await noteCondition(sentence, of: node, because: "\(error)", .error, in: state) else { return }
            logger.error("cannot fence a failed node", metadata: ["node": "\(name)", "reason": "\(error)"])
        }
    }

    /// Goes through the levels until one proves that a node writes nothing any more.
    ///
    /// - Returns: What proved it, for the history.
    private func prove(_ node: NodeID, _ state: ClusterState, reason: LostNodeAssessment.FenceReason) async throws -> String {
        let hasNFS = !state.nfsVolumes.isEmpty
        var attempt = FencingAttempt(
            levels: state.fencingLevels(of: node), hasNFS: hasNFS, hasStorageAdapter: !state.vmsWithStorageAdapters(on: node).isEmpty)
        var isOff = false
        while let (level, isLast) = attempt.next {
            // A stalled volume must not delay a working fence device. The watchdog level repeats an incomplete request.
            if level == .agent, state.needsPowerFence(node) {
                await withTimeout(.seconds(1)) { await self.startWatchdogWait(for: node, state) }
            }
            let outcome: FencingOutcome
            do {
                outcome =
                    switch level {
                    case .reservations: .proven(try await removeRegistration(of: node, isFinal: isLast, hasNFS: hasNFS))
                    case .agent: .proven(try await switchOff(node))
                    case .watchdog:
                        state.nodes[node]?.resetByWatchdog(
                            after: try await timeWithoutWatchdogLease(of: node, absence: absence(of: node, state), state))
                            ?? .failed("The node is no longer a cluster member.")
                    }
            } catch { outcome = .failed("\(error)") }
            attempt.note(outcome, of: level)
            if case .proven = outcome, level != .reservations { isOff = true }
            guard case .proven(let proof) = outcome, !isOff, state.needsPartialFence(node) else { continue }
            // The other VMs do not wait for the power-off or the reset that NFS and storage adapters need.
            try await heartbeats.awaitLeaseEnd(of: node, in: state)
            let why = [reason.explanation, proof].compactMap(\.self).joined(separator: " ")
            let entry = await log.submit(.recordPartialFence(node: node, reason: why, loss: state.nodes[node]?.lossIndex))
            logger.notice("fenced a node from the volumes with reservations", metadata: ["node": "\(node)", "entry": "\(entry)"])
            changes.put(())
        }
        switch attempt.outcome {
        case .proven(let why):
            // A host that is still on keeps its guests on the network until its lease expires.
            if !isOff { try await heartbeats.awaitLeaseEnd(of: node, in: state) }
            return why
        case .failed(let why): throw FenceFailure(why)
        }
    }

    /// Lets the wait for a watchdog run while the fence device is tried. A BMC that lost power with its host fails only after a timeout.
    private func startWatchdogWait(for node: NodeID, _ state: ClusterState) async {
        guard state.nodes[node]?.watchdogSeconds != nil, fences[node]?.resetRequest?.loss != state.nodes[node]?.lossIndex else { return }
        do { _ = try await timeWithoutWatchdogLease(of: node, absence: nil, state) } catch {
            logger.info("cannot write a reset request yet", metadata: ["node": "\(state.name(of: node))", "reason": "\(error)"])
        }
    }

    /// The rest of the wait for a node's watchdog; nil if the wait has not begun or is over.
    private func timeUntilReset(of node: NodeID, _ state: ClusterState) -> Duration? {
        guard let fence = fences[node], let request = fence.resetRequest, let wait = state.nodes[node]?.untilReset else { return nil }
        let remaining = max(request.writtenAt, fence.goneSince) + wait - clock.now
        return remaining > .zero ? remaining : nil
    }

    /// For how long a node has been out of the ring since its last loss.
    private func absence(of node: NodeID, _ state: ClusterState) -> Duration? {
        fences[node].flatMap { $0.loss == state.nodes[node]?.lossIndex ? clock.now - $0.goneSince : nil }
    }

    /// - Parameter isFinal: Nothing harder follows, so there is no need to try for a while.
    private func removeRegistration(of node: NodeID, isFinal: Bool, hasNFS: Bool) async throws -> String {
        let end = clock.now + Self.escalating
        return try await retry(within: nil, every: .milliseconds(500), clock: clock) {
            guard let state = await log.stateToLead() else { throw FenceFailure("Another node is now the leader.") }
            return try await removeRegistration(of: node, from: hasNFS ? state.reservableVolumes : nil, state)
        } if: { _ in
            !isFinal && clock.now < end
        }
    }

    /// The same at some volumes. Whoever reaches them does it: the leader may be the one that has lost its way.
    ///
    /// - Parameter disks: nil for all.
    func removeRegistration(of node: NodeID, from disks: Set<DiskID>?, _ state: ClusterState) async throws -> String {
        let victim = state.nodes[node]
        let order = FenceOrder(node: node, isUp: victim?.presence == .up, loss: victim?.lossIndex, disks: disks?.sorted())
        do { return try await devices.removeRegistration(order) } catch {
            if !(error is NoWayToVolumes), await failedVolumes().isEmpty { throw error }
            var problems = ["\(error)"]
            let others = state.nodes.values.filter { $0.presence == .up && $0.id != node && $0.name != self.node }
            for other in others.sorted(by: { $0.id < $1.id }) {
                do throws(APIError) { return try await nodes.fence(order, through: other.name) } catch {
                    problems.append("\(other.name): \(error.message)")
                }
            }
            throw FenceFailure(problems.joined(separator: " "))
        }
    }

    /// The volumes that this node cannot use, or only in part. A kernel disk stays connected after it has lost all paths.
    func failedVolumes() async -> Set<DiskID> {
        do { return Set(try await nodes.facts(of: node).condition?.volumes.filter(\.isUnreachable).map(\.disk) ?? []) } catch {
            logger.warning("cannot read the condition of this node", metadata: ["reason": "\(error)"])
            return []
        }
    }

    private func switchOff(_ node: NodeID) async throws -> String {
        if let fence = fences[node], clock.now < fence.nextOrder { throw FenceFailure(fence.deviceProblem) }
        // Right before: one that has come back meanwhile is not switched off.
        guard let victim = await log.stateToLead()?.nodes[node], victim.presence == .lost, let device = victim.fenceDevice else {
            throw FenceFailure("The node is no longer marked as failed, or another node is now the leader.")
        }
        logger.notice("powering off a failed node", metadata: ["node": "\(victim.name)", "agent": "\(device.agent)"])
        // Unlike `race`, this group waits on the actor, so a completed power-off cancels the monitor before its next check.
        let failure = await withTaskGroup(of: String?.self) { group in
            group.addTask {
                do { try await self.devices.powerOff(device) } catch { return "\(error)" }
                return nil
            }
            // Agents may wait before they act. One that is not to act any more is killed.
            group.addTask {
                await poll(within: nil, every: .milliseconds(200), clock: self.clock, until: { await !self.isLost(node) })
                return "The node rejoined the cluster, or another node is now the leader."
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        guard let failure else { return "\(device.agent) on \(self.node) powered off the node, and the fence device confirmed it." }
        let advice = "\(failure) Test the fence device with: apus node fencing \(victim.name) --test"
        fences[node]?.deviceProblem = advice
        fences[node]?.nextOrder = clock.now + Self.untilNextOrder
        throw FenceFailure(advice)
    }

    /// Whether it is still lost, and this node the one to fence it.
    private func isLost(_ node: NodeID) async -> Bool { await log.stateToLead()?.nodes[node]?.presence == .lost }
}
