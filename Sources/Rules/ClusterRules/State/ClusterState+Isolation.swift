import ClusterModel

/// Commands about nodes that are cut off from the cluster but may be alive.
extension ClusterState {
    mutating func nodeLate(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        nodes[id]?.presence = .lost
        nodes[id]?.lossIndex = place.index
        nodes[id]?.isLate = true
        nodes[id]?.awaitedUntil = WallTime(milliseconds: place.time.rawValue + ClusterNode.longestLateness)
        tell(
            .nodeLost, .warning, id,
            "\(node.name) has not rejoined the cluster. It is not fenced for \(ClusterNode.longestLateness / 1_000) s.",
            cause: "All nodes had lost quorum.", at: place)
    }

    mutating func setIsolated(_ id: NodeID, _ isIsolated: Bool, loss: UInt64?, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .lost else { throw .notLost(node.name) }
        guard loss == node.lossIndex else { throw .fencedBefore(node.name) }
        guard isIsolated != (node.isIsolated == true) else { return }
        nodes[id]?.isIsolated = isIsolated ? true : nil
        if isIsolated {
            tell(
                .nodeIsolated, .warning, id, "\(node.name) is isolated. Its VMs keep running.",
                cause: "Its storage heartbeat continues.", at: place)
        } else {
            tell(.nodeLost, .error, id, "\(node.name) has failed.", cause: "Its storage heartbeat has stopped.", at: place)
        }
    }

    mutating func requestFence(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .lost else { throw .notLost(node.name) }
        nodes[id]?.isFenceRequested = true
        tell(.nodeFenceRequested, .warning, id, "Fencing of \(node.name) was requested.", at: place)
    }

    mutating func setResilience(_ change: ResilienceSettings, removesIsolationLimit: Bool, at place: CommandPlace) throws(CommandRejection)
    {
        if let problem = change.problem { throw .invalidSetting(problem) }
        let before = quorum.resilience ?? ResilienceSettings()
        var settings = before
        settings.isolationLimitSeconds = removesIsolationLimit ? nil : change.isolationLimitSeconds ?? before.isolationLimitSeconds
        settings.stopsPausedVMs = change.stopsPausedVMs ?? before.stopsPausedVMs
        settings.tokenMilliseconds = change.tokenMilliseconds ?? before.tokenMilliseconds
        settings.usesMigrationNetwork = change.usesMigrationNetwork ?? before.usesMigrationNetwork
        guard settings != before else { return }
        quorum.resilience = settings == ResilienceSettings() ? nil : settings
        let sentences = [
            "Isolation limit: \(isolationLimitSeconds.map { "\($0) s" } ?? "none").",
            "Token timeout: \(settings.tokenMilliseconds ?? ResilienceSettings.defaultTokenMilliseconds) ms.",
            "Fallback to the migration network: \(settings.usesMigrationNetwork == false ? "off" : "on").", pauseLimitSentence,
        ]
        tell(.quorumChanged, sentences.joined(separator: " "), at: place)
    }

    var pauseLimitSentence: String {
        pauseLimitSeconds.map { "VMs that are paused without quorum are stopped after \($0) s." }
            ?? "VMs that are paused without quorum are not stopped."
    }
}

extension ClusterNode {
    /// Removes what describes the node only while it is lost.
    mutating func clearLossDetails() { (awaitedUntil, isLate, isIsolated, isFenceRequested) = (nil, nil, nil, nil) }
}
