import ClusterModel

extension ClusterState {
    mutating func setMemoryPromise(_ percent: Int, at place: CommandPlace) throws(CommandRejection) {
        let allowed = MemoryPromise.allowed
        guard allowed.contains(percent) else {
            throw .invalidSetting(
                "The memory overcommit limit must be between \(allowed.lowerBound)% and \(allowed.upperBound)%, not \(percent)%.")
        }
        memoryPercent = percent == MemoryPromise.usual ? nil : percent
        recordEvent(.memoryOvercommitSet, with: ["percent": String(percent)], at: place)
    }

    mutating func addNode(_ node: NewNode, at place: CommandPlace) throws(CommandRejection) {
        if let problem = nodeAdditionProblem { throw .invalidSetting(problem) }
        try checkJoining(node)
        // Not up yet, and harmless: it has never run anything.
        insert(node, presence: .stopped, at: place)
        followNodeCount()
        recordEvent(.nodeAdded, node: node.id, at: place)
    }

    mutating func evictNode(_ id: NodeID, _ reason: String, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard nodes.count > 1 else { throw .lastNode(node.name) }
        guard node.presence != .up else { throw .nodeIsUp(node.name) }
        guard node.presence.isHarmless else { throw .nodeMayStillWrite(node.name) }
        guard votes.nodes[id, default: 0] == 0 else { throw .nodeStillVotes(node.name) }
        let owned = machines(ownedBy: id).map(\.name)
        guard owned.isEmpty else { throw .nodeOwnsMachines(node.name, owned) }

        nodes[id] = nil
        dropLeases { $0.node == id }
        update?.nodes.removeAll { $0 == id }
        removeDevices(of: node.name)
        evicted[id] = EvictedNode(id: id, name: node.name, evictedAt: place.time, reason: reason)
        for serial in certificates.keys.sorted() where certificates[serial]?.node == id && certificates[serial]?.revokedAt == nil {
            certificates[serial]?.revokedAt = place.time
        }
        // It had the keys of the cluster.
        if hasLevel(7), authority != nil { areKeysDue = true }
        followNodeCount()
        recordEvent(.nodeEvicted, .warning, node: id, reason: reason, at: place)
        if hasLevel(6) { forgetInPolicies(node, at: place) }
    }

    private mutating func forgetInPolicies(_ node: ClusterNode, at place: CommandPlace) {
        for name in machines.keys.sorted() {
            guard let before = machines[name]?.policy, machines[name]?.policy?.forget(where: { $0 == node.name }) == true else { continue }
            let isFree = !before.possibleOwners.isEmpty && machines[name]?.policy?.possibleOwners.isEmpty == true
            recordEvent(
                isFree ? .vmPolicyUnrestricted : .vmPolicyNodeRemoved, isFree ? .warning : .information, node: machines[name]?.owner,
                vm: name, with: ["evictedNode": node.name.rawValue], at: place)
        }
    }

    mutating func setProcessor(_ processor: NodeProcessor, of id: NodeID) throws(CommandRejection) {
        _ = try member(id)
        guard processor.models.count + (processor.features?.count ?? 0) <= NodeProcessor.nameLimit else {
            throw .invalidSetting("A node can report at most \(NodeProcessor.nameLimit) CPU models and features.")
        }
        nodes[id]?.processor = processor
    }

    mutating func nodeUp(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence != .up else { throw .nodeIsUp(node.name) }
        nodes[id]?.presence = .up
        nodes[id]?.watchdogSeconds = nil
        nodes[id]?.isWatchdogPrecise = false
        if node.isRestarting == true {
            nodes[id]?.isRestarting = nil
            nodes[id]?.service = node.staysPaused ? .paused : .active
            nodes[id]?.staysPaused = false
        }
        nodes[id]?.clearLossDetails()
        // Whoever came back has given way by then; what was forced is history.
        if let forced = forcedQuorum, nodes.values.allSatisfy({ forced.nodes.contains($0.id) || $0.presence == .up }) { forcedQuorum = nil }
        recordEvent(.nodeUp, node: id, at: place)
    }

    mutating func nodeDown(
        _ id: NodeID, _ presence: NodePresence, _ reason: String, loss: UInt64? = nil, at place: CommandPlace
    ) throws(CommandRejection) {
        let node = try member(id)
        switch presence {
        case .up: throw .invalidSetting("The state of a node that is down must be stopped, lost or fenced.")
        case .stopped, .lost: guard node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        case .fenced:
            // A node that is up must first be given up: others may be talking to it.
            guard node.presence == .lost else { throw .notLost(node.name) }
            // Whoever fenced it may have stood still since, while it came back under a new key.
            if let loss, let last = node.lossIndex, loss != last { throw .fencedBefore(node.name) }
        }
        nodes[id]?.presence = presence
        nodes[id]?.clearLossDetails()
        switch presence {
        case .lost:
            recordEvent(.nodeUnreachable, .error, node: id, reason: reason, at: place)
            // Nothing of it starts elsewhere yet: until it is fenced it may still be writing.
            noteLoss(of: node, at: place)
        case .fenced:
            recordEvent(.nodeFenced, .warning, node: id, reason: reason, at: place)
            noteFence(of: node, at: place)
        default: recordEvent(.nodeStopped, node: id, reason: reason, at: place)
        }
    }

    /// An older version would not keep it, and all members have the same state.
    private mutating func noteLoss(of node: ClusterNode, at place: CommandPlace) {
        guard hasLevel(2) else { return }
        nodes[node.id]?.lossIndex = place.index
        // With storage heartbeats it is not known yet whether the node has failed or is isolated.
        if !hasLevel(Self.isolationLevel) { countFailure(of: node, at: place) }
    }

    /// Ends the leases of a fenced node. Counts the fence towards quarantine, unless the node was only isolated or was lost together with the others.
    ///
    /// - Parameter node: The node as it was before the fence.
    mutating func noteFence(of node: ClusterNode, at place: CommandPlace) {
        dropLeases { $0.node == node.id }
        guard hasLevel(Self.isolationLevel), node.isIsolated != true, node.awaitedUntil == nil else { return }
        countFailure(of: node, at: place)
    }

    private mutating func countFailure(of node: ClusterNode, at place: CommandPlace) {
        // Its host was to go off.
        guard node.isRestarting != true else { return }
        let losses = (node.losses ?? []).suffix(Self.lossLimit - 1) + [place.time]
        nodes[node.id]?.losses = Array(losses)
        guard node.quarantinedAt == nil, losses.count == Self.lossLimit, let first = losses.first,
            place.time.rawValue - first.rawValue <= Self.lossWindow
        else { return }
        // A first loss far in the future comes from a wrong clock, so its age is unknown. Older versions count it.
        if hasLevel(Self.repositoryLevel), first.rawValue - place.time.rawValue > Self.lossWindow { return }
        nodes[node.id]?.quarantinedAt = place.time
        let minutes = hasLevel(Self.protectionLevel) ? String(QuarantineTimer.stableMinutes) : nil
        recordEvent(.nodeQuarantined, .error, node: node.id, with: ["failures": String(Self.lossLimit), "minutes": minutes], at: place)
    }

    mutating func endQuarantine(of id: NodeID, loss: UInt64?, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        guard node.quarantinedAt != nil, node.lossIndex == loss else {
            throw .invalidSetting("\(node.name) has failed again or is no longer quarantined.")
        }
        nodes[id]?.quarantinedAt = nil
        nodes[id]?.losses = nil
        recordEvent(.nodeQuarantineEnded, node: id, with: ["minutes": String(QuarantineTimer.stableMinutes)], at: place)
    }

    /// This number of failures within ``lossWindow`` quarantines a node.
    private static let lossLimit = 3
    /// Milliseconds.
    private static let lossWindow: Int64 = 3_600_000

    /// No loss of the node's own: it lost its power with all the others.
    mutating func nodeAwaited(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        nodes[id]?.presence = .lost
        nodes[id]?.lossIndex = place.index
        nodes[id]?.awaitedUntil = WallTime(milliseconds: place.time.rawValue + ClusterNode.longestAbsence)
        recordEvent(.nodeAwaited, .warning, node: id, with: ["seconds": String(ClusterNode.longestAbsence / 1_000)], at: place)
    }

    mutating func pauseNode(
        _ id: NodeID, drain: Bool, untilUp: Bool?, _ reason: String, at place: CommandPlace
    ) throws(CommandRejection) {
        let node = try member(id)
        // Only a node that is up can move machines away.
        guard !drain || node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        // Whoever paused it before wants it to stay paused.
        let wasActive = node.service == .active || node.isRestarting == true && !node.staysPaused
        if hasLevel(5) {
            nodes[id]?.isRestarting = untilUp
            nodes[id]?.staysPaused = untilUp == true && !wasActive
        } else {
            nodes[id]?.isRestarting = wasActive ? untilUp : nil
        }
        nodes[id]?.service = drain ? .draining : .paused
        if drain {
            recordEvent(.nodeDraining, node: id, reason: reason, at: place)
            return
        }
        recordEvent(.nodePaused, node: id, reason: reason, at: place)
    }

    mutating func nodeDrained(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.service == .draining else { throw .notDraining(node.name) }
        nodes[id]?.service = .paused
        nodes[id]?.savesVMs = nil
        recordEvent(.nodeDrained, node: id, at: place)
    }

    mutating func resumeNode(_ id: NodeID, failback: Bool, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.service != .active || node.quarantinedAt != nil else { throw .notPaused(node.name) }
        nodes[id]?.service = .active
        nodes[id]?.savesVMs = nil
        nodes[id]?.isRestarting = nil
        nodes[id]?.staysPaused = false
        for machine in machines.values where machine.drainedFrom == id {
            if failback { machines[machine.name]?.isReturning = true } else { machines[machine.name]?.drainedFrom = nil }
        }
        nodes[id]?.quarantinedAt = nil
        nodes[id]?.losses = nil
        recordEvent(.nodeResumed, node: id, at: place)
    }
}
