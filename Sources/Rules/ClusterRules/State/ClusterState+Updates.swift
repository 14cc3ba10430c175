import ClusterModel

/// The hosts get new packages, one after the other.
extension ClusterState {
    mutating func beginUpdate(_ new: ClusterUpdate, at place: CommandPlace) throws(CommandRejection) {
        guard update?.isUnderWay != true else { throw .invalidSetting("A rolling update is already in progress.") }
        let all = Set(new.nodes)
        guard !all.isEmpty, all.count == new.nodes.count, new.isForSome ? all.isSubset(of: nodes.keys) : all == Set(nodes.keys)
        else {
            throw .invalidSetting("The nodes of the update do not match the current cluster members. Start the update again.")
        }
        for node in nodes.values.sorted(by: { $0.id < $1.id }) where node.presence != .up { throw .nodeIsDown(node.name, node.presence) }
        var new = new
        new.beganAt = place.time
        new.paused = nodes.values.filter { $0.service != .active }.map(\.id).sorted()
        new.problem = nil
        update = new
        let names = new.isForSome ? new.nodes.map { name(of: $0) }.eventField : nil
        recordEvent(.updateStarted, with: ["release": new.release, "nodes": names], at: place)
    }

    /// The host in hand is done, and its node takes machines again.
    mutating func nodeUpdated(_ id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard let current = update, current.isUnderWay, current.nodes.first == id else {
            throw .invalidSetting("\(node.name) is not being updated.")
        }
        if node.service != .active, !current.paused.contains(id) { try resumeNode(id, failback: true, at: place) }
        update?.nodes.removeFirst()
        recordEvent(.nodeUpdated, node: id, at: place)
        if current.nodes.count == 1, !current.isForSome { recordEvent(.updateCompleted, at: place) }
    }

    mutating func endUpdate(_ problem: String, at place: CommandPlace) throws(CommandRejection) {
        guard let current = update, current.isUnderWay else { throw .invalidSetting("No rolling update is in progress.") }
        update?.problem = problem
        let node = current.nodes.first.flatMap { nodes[$0] }
        let staysPaused = node.map { $0.service != .active && !current.paused.contains($0.id) } ?? false
        recordEvent(.updateFailed, .error, node: current.nodes.first, with: ["paused": String(staysPaused)], reason: problem, at: place)
    }
}
