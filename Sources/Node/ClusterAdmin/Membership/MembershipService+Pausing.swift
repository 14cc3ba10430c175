import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Membership
import NodeContext
import VMRuntime

/// Nodes that take no machines for a while, and nodes that an operator vouches for.
extension MembershipService {
    public func pauseNode(_ target: NodeName, _ request: PauseNodeRequest) async throws(APIError) -> ClusterChange {
        let node = try await self.node(named: target)
        // A host that shuts down stops the VMs that cannot leave it.
        if request.drain, request.untilUp != true { try await requireDrainable(node, restartsVMs: request.restartsVMs == true) }
        // A host that shuts down does not wait for the facts of the other nodes.
        let warnings = request.untilUp == true ? [] : try await standbyWarnings(aboutPausing: node.id)
        let (context, engine, by) = (context, context.engine, requester)
        let resume: @Sendable (Job) async throws(APIError) -> Void = { (_) async throws(APIError) in
            _ = try await self.resumeNode(target, ResumeNodeRequest(failback: false))
        }
        return try await begin(
            request.drain ? .drainNode : .pauseNode, of: target.rawValue, goal: request.drain ? nil : .paused(name: target),
            isUrgent: request.untilUp == true, cancel: request.drain ? resume : nil
        ) { report in
            for warning in warnings { await report("Warning: \(warning)") }
            let from = await engine.configuration()?.lastEventID ?? 0
            try await engine.propose(
                .pauseNode(
                    node: node.id, drain: request.drain, reason: "", untilUp: request.untilUp == true ? true : nil),
                requestedBy: by)
            guard request.drain else { return "\(target) is paused and accepts no new VMs. Its current VMs keep running." }
            return try await Self.awaitDrained(node, since: from, context, report)
        }
    }

    /// Names the VMs that lose their standby for as long as the node is paused.
    private func standbyWarnings(aboutPausing node: NodeID) async throws(APIError) -> [String] {
        guard let state = await registry.state, state.standbyMemoryMiB(on: node) > 0 else { return [] }
        return state.standbyWarnings(aboutPausing: node, facts: try await machines.factsOfMembers(in: state))
    }

    /// Refuses a drain that can never complete, before the node is paused.
    private func requireDrainable(_ node: ClusterNode, restartsVMs: Bool) async throws(APIError) {
        let state = try await openState()
        let facts = state.nodes.count > 1 ? try await machines.factsOfTakers(in: state) : [:]
        // The nodes are asked for their VMs only if the answer matters.
        let owned = Set(state.machines(ownedBy: node.id).map(\.name))
        guard state.obstacle(toDraining: node.id, running: owned, facts: facts, restartsVMs: restartsVMs) != nil else { return }
        let running = try await machines.machines().filter { $0.owner == node.name && $0.processID != nil }.map(\.machine.name)
        if let obstacle = state.obstacle(toDraining: node.id, running: Set(running), facts: facts, restartsVMs: restartsVMs) {
            throw error(.refused, obstacle)
        }
    }

    /// Tells which machines have left, and why others have not, until none is left.
    private static func awaitDrained(
        _ node: ClusterNode, since first: UInt64, _ context: ClusterContext, _ report: @Sendable (String) async -> Void
    ) async throws -> String {
        return try await following(node, since: first, context, report) { state in
            guard let now = state.nodes[node.id] else { return "\(node.name) is no longer a cluster member." }
            switch (now.presence, now.service) {
            case (.up, .draining):
                // A host that shuts down must wait until its remaining guests have shut down.
                guard now.isRestarting != true else { return nil }
                let message = DrainRequest.failureMessage(for: node.name)
                guard let event = state.history.last(where: { $0.id > first && $0.kind == .noted && $0.sentence == message })
                else { return nil }
                throw APIError(.failed, "\(message) \(event.cause ?? "")")
            case (_, .paused):
                let resumes = now.isRestarting == true && !now.staysPaused
                let end = resumes ? "its host has rebooted." : "you resume it: apus node resume \(node.name)"
                return "\(node.name) is drained and accepts no VMs until \(end)"
            case (_, .active):
                Job.current?.markCanceled()
                throw APIError(.refused, "\(node.name) was resumed before the drain completed.")
            default: throw APIError(.failed, "\(node.name) went down during the drain. Its VMs restart on other nodes.")
            }
        }
    }

    public func resumeNode(_ target: NodeName, _ request: ResumeNodeRequest) async throws(APIError) -> ClusterChange {
        let node = try await self.node(named: target)
        let (context, engine, by) = (context, context.engine, requester)
        let resume = ClusterCommand.resumeNode(node: node.id, failback: request.failback ? true : nil)
        let from = await engine.configuration()?.lastEventID ?? 0
        // It ends the draining that was ordered here, which may be waiting for a machine that cannot leave.
        let endsDraining = runningChanges.contains { $0.kind == .drainNode && $0.subject == target.rawValue }
        if endsDraining {
            let end = ContinuousClock.now + .seconds(5)
            await engine.waitForState(within: end - .now) { $0.nodes[node.id]?.service != .active }
            try await engine.propose(resume, requestedBy: by)
            await poll(within: end - .now, every: .milliseconds(20)) { !runningChanges.contains { $0.kind == .drainNode } }
        }
        return try await begin(.resumeNode, of: target.rawValue, goal: .resumed(name: target)) { report in
            if !endsDraining { try await engine.propose(resume, requestedBy: by) }
            guard request.failback else { return "\(target) is resumed and accepts VMs again." }
            let message = try await Self.following(node, since: from, context, report) { state in
                guard let now = state.nodes[node.id], now.takesMachines else {
                    throw APIError(.failed, "\(target) no longer accepts VMs.")
                }
                let isOver = !state.machines.values.contains {
                    $0.isReturning && $0.drainedFrom == node.id && $0.desired == .running
                }
                return isOver ? "\(target) is resumed and accepts VMs again. Failback is complete." : nil
            }
            if try await self.waitForSwitchovers(to: node) { return message }
            return "\(target) is resumed and owns its VMs again. A migration is still finishing. See: apus migration list"
        }
    }

    /// Waits for the migrations whose VMs the node already owns. The ownership changes before the guest resumes.
    ///
    /// - Returns: Whether they have all ended. Post-copy can take longer.
    private func waitForSwitchovers(to node: ClusterNode) async throws(APIError) -> Bool {
        let owned = Set(await context.engine.configuration()?.machines(ownedBy: node.id).map(\.name) ?? [])
        return try await poll(within: .seconds(30), every: .milliseconds(100)) { () async throws(APIError) -> Bool in
            try await !machines.migrations().contains {
                $0.record == nil && $0.order.site == nil && $0.order.destination == node.name && owned.contains($0.order.vm)
            }
        }
    }

    /// Reports the moves of machines, and what keeps them, until there is something to say at the end.
    private static func following(
        _ node: ClusterNode, since first: UInt64, _ context: ClusterContext, _ report: @Sendable (String) async -> Void,
        until end: (ClusterState) throws -> String?
    ) async throws -> String {
        var last = first
        var seen: UInt64?
        while true {
            // Each step of a drain records an event. A failback can also end without one, for example when its VM is stopped.
            await context.engine.waitForState(within: .seconds(1)) { $0.lastEventID != seen }
            try Task.checkCancellation()
            guard let state = await context.engine.configuration() else { continue }
            seen = state.lastEventID
            for event in state.history where event.id > last {
                last = event.id
                guard event.kind == .machineMoved || event.kind == .noted && event.node == node.id else { continue }
                // The command reports this event as its error.
                if event.sentence == DrainRequest.failureMessage(for: node.name) { continue }
                await report(event.sentence + (event.kind == .noted ? event.cause.map { " \($0)" } ?? "" : ""))
            }
            if let sentence = try end(state) { return sentence }
        }
    }

    /// An operator's word in the place of a fence. Refused while anything shows that the node lives.
    public func confirmNodeOff(_ target: NodeName) async throws(APIError) -> ClusterChange {
        let node = try await self.node(named: target)
        guard node.presence == .lost else {
            let what = node.presence == .up ? "is up" : "is already stopped or fenced"
            throw error(.refused, "\(target) \(what), so there is nothing to confirm.")
        }
        let (engine, by) = (context.engine, requester)
        return try await begin(.confirmNodeOff, of: target.rawValue, goal: .presence(name: target, presence: .fenced)) { report in
            await report("checking for heartbeats from \(target)")
            let silence = try await Self.silence(of: node, engine)
            try await engine.propose(
                .confirmNodeOff(node: node.id, reason: "\(by) confirmed that the node is powered off. \(silence)"), requestedBy: by)
            return "\(target) is confirmed off. Its VMs restart on other nodes. Keep the host powered off until you have checked it."
        }
    }

    func node(named name: NodeName) async throws(APIError) -> ClusterNode {
        guard let node = try await openState().node(named: name) else {
            throw error(.notFound, "There is no node \(name) in the cluster. See: apus node list")
        }
        return node
    }
}
