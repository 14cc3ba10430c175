import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext

/// Hosts that get new packages: machines leave, packages are installed, the host restarts if it has to, machines come back. Then the next one.
extension FailoverCoordinator {
    func updateHosts() async {
        guard let state = await log.stateToLead(), let update = state.update, update.isUnderWay,
            let node = update.nodes.first.flatMap({ state.nodes[$0] })
        else {
            (updating, cephWait, qemuWarning) = (nil, CephWait(), nil)
            return
        }
        // A step repeats until the host has accepted it.
        func announce(_ message: String, remarks: String? = nil) async {
            await noteCondition(message, of: node.id, because: remarks, .information, scope: update.id.uuidString, in: state)
        }
        // A request to a node that is down would only wait for its deadline.
        let isReachable = node.name == self.node || node.presence == .up
        var progress = isReachable ? try? await nodes.hostUpdate(of: node.name) : nil
        var outdated = OutdatedVMs()
        if progress?.phase == .installed || progress?.phase == .current {
            do throws(APIError) { outdated = try await outdatedVMs(on: node, in: update) } catch {
                await announce("The update is waiting for \(node.name) to list its VMs.", remarks: error.message)
                progress = nil
            }
        }
        var step = UpdateStep(
            for: node, progress, hasMachines: await hasMachines(node, state), in: update,
            isReturning: await awaitsFailback(state), outdated: outdated.state)
        if step == .drain, state.nodes.count == 1 { step = .stop(because: outdated.failure ?? node.singleNodeUpdateRefusal) }
        if step == .drain || step == .order(.install), let reason = await qemuObstacle(to: node, progress, state) {
            step = .stop(because: reason)
        }
        if step == .finish, let trouble = await trouble(with: node, state) { step = .wait(for: trouble) }
        if let failure = failedDrains[node.id], failure.request == DrainRequest(for: node.id, in: state) {
            step = .stop(because: "\(DrainRequest.failureMessage(for: node.name)) \(failure.reason)")
        }
        if step == .drain, let obstacle = await drainObstacle(of: node, state) { step = .stop(because: obstacle) }
        if cephWait.update != update.id { cephWait = CephWait(update: update.id) }
        let recovery = CephRecovery(in: state, readings: backendHealth.readings)
        switch cephWait.gate.decide(step, for: node, host: progress?.phase, recovery: recovery, at: clock.now) {
        case .proceed: break
        case .stop(let reason): step = .stop(because: reason)
        case .wait(let reason):
            let message = "The update of \(node.name) is waiting for Ceph. \(reason)"
            await announce(message)
            return
        }
        if await hasProgressed(node, state) || updating?.step != step || replacements.inProgress != nil { updating = (step, clock.now) }
        let minutes = if case .wait(_, let minutes) = step { minutes } else { 30 }
        let isLate = updating.map { clock.now - $0.since > .seconds(60 * minutes) } ?? false
        do {
            switch step {
            case .order(let action):
                if action == .install {
                    let what = progress?.outlook.map { "Debian \($0.to)" } ?? "new packages"
                    await announce("Installing \(what) on \(node.name).", remarks: progress?.outlook?.remarks)
                }
                if action == .restart { await announce("Rebooting \(node.name) to load the new kernel.") }
                let work = HostWork(update: update.id, action: action, packages: update.packages, release: update.release)
                if isReachable { try await nodes.perform(work, on: node.name) }
            case .drain:
                _ = await log.submit(.pauseNode(node: node.id, drain: true, reason: "The host is being updated."))
            case .replaceQEMU:
                await announce("Replacing the QEMU processes on \(node.name).")
                if let request = outdated.next { beginReplacement(request) }
            case .finish: _ = await log.submit(.nodeUpdated(node: node.id))
            case .wait(let what, _):
                if isLate { throw APIError(.timeout, "Timed out after \(minutes) minutes while waiting until \(what).") }
            case .stop(let reason): throw APIError(.failed, reason)
            }
        } catch {
            // What became of the order is seen at the next look.
            if !isLate, let error = error as? APIError, [.unreachable, .timeout].contains(error.code) { return }
            let reason = "\(error)"
            logger.error("failed to update a host", metadata: ["node": "\(node.name)", "reason": "\(reason)"])
            _ = await log.submit(.endUpdate(problem: reason))
        }
    }

    /// The state of an update's wait for Ceph.
    struct CephWait {
        var update: UUID?
        var gate = CephUpdateGate()
    }

    /// The state of the drain or failback that an update waits for. Any change restarts the timeout of the step.
    struct UpdateProgress: Equatable {
        var remainingVMs: Set<String>
        /// The progress of each migration and disk copy of these VMs, by task.
        var completedBytes: [UUID: UInt64] = [:]
    }

    private func hasProgressed(_ node: ClusterNode, _ state: ClusterState) async -> Bool {
        let isDraining = node.service == .draining && node.presence == .up
        let remaining = state.machines.values.filter { isDraining ? $0.owner == node.id : $0.isReturning == true }
        var current = UpdateProgress(remainingVMs: Set(remaining.map(\.name.rawValue)))
        // A failback is retried without limit, so its bytes do not count as progress.
        if isDraining {
            // A node that does not respond makes no progress, and the step times out.
            guard let tasks = try? await nodes.tasks(of: node.name) else { return false }
            for task in tasks where task.endedAt == nil && current.remainingVMs.contains(task.subject) {
                current.completedBytes[task.id] = task.completedBytes
            }
        }
        defer { updateProgress = current }
        return current != updateProgress
    }

    /// Why the drain of a node can never complete; nil if it can, or if the node does not respond.
    private func drainObstacle(of node: ClusterNode, _ state: ClusterState) async -> String? {
        guard let known = try? await nodes.machines(on: node.name) else { return nil }
        let running = Set(known.filter { $0.runs(on: node) }.map(\.machine.name))
        return state.obstacle(
            toDraining: node.id, running: running, facts: await facts(state, ofPaused: true), restartsVMs: state.update?.restartsVMs == true
        )
    }

    /// Also when it does not say: draining a node that has none is soon over.
    private func hasMachines(_ node: ClusterNode, _ state: ClusterState) async -> Bool {
        guard node.presence == .up, let known = try? await nodes.machines(on: node.name) else { return true }
        return known.contains { $0.runs(on: node) || $0.mightRun(on: node, in: state) }
    }

    /// What keeps a node from being as good as before it was updated; nil for nothing.
    private func trouble(with node: ClusterNode, _ state: ClusterState) async -> String? {
        guard let facts = await facts(state, ofPaused: true)[node.id] else { return "\(node.name) responds" }
        guard facts.isCompared else { return "\(node.name) has reconciled its VMs with the cluster configuration" }
        if let missing = state.volumes.keys.filter({ !facts.disks.contains($0) }).min() {
            return "\(node.name) can access the disk \(missing)"
        }
        return facts.unlinkedBridges?.first.map { "the bridge \($0) of \(node.name) has a link" }
    }
}
