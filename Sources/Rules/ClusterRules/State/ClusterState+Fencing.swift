import ClusterModel

/// How lost nodes are made harmless.
extension ClusterState {
    /// The ways to fence a node, in the order in which they are tried.
    public func fencingLevels(of node: NodeID) -> [FencingLevel] {
        FencingLevel.order(beginningWith: fencingOrder ?? []).filter { level in
            switch level {
            case .reservations: true
            case .agent: nodes[node]?.fenceDevice != nil
            case .watchdog: nodes[node]?.watchdogSeconds != nil
            }
        }
    }

    mutating func confirmNodeOff(_ id: NodeID, _ reason: String, at place: CommandPlace) throws(CommandRejection) {
        let node = try member(id)
        guard node.presence == .lost else { throw .notLost(node.name) }
        nodes[id]?.presence = .fenced
        nodes[id]?.clearLossDetails()
        recordEvent(.nodeConfirmedOff, .warning, node: id, reason: reason, at: place)
        noteFence(of: node, at: place)
    }

    mutating func setFenceDevice(_ device: FenceDevice?, of id: NodeID, at place: CommandPlace) throws(CommandRejection) {
        _ = try member(id)
        if let mistake = device?.mistake { throw .invalidSetting(mistake) }
        nodes[id]?.fenceDevice = device
        recordEvent(device == nil ? .fenceDeviceRemoved : .fenceDeviceSet, node: id, with: ["agent": device?.agent], at: place)
    }

    /// Not told in the history: it is said each time that the node comes up.
    mutating func setWatchdog(of id: NodeID, _ seconds: Int?, isPrecise: Bool) throws(CommandRejection) {
        // Whoever is lost cannot take back what the others count on.
        let node = try member(id)
        guard node.presence == .up else { throw .nodeIsDown(node.name, node.presence) }
        if let seconds, !WatchdogSettings.seconds.contains(seconds) {
            throw .invalidSetting("A watchdog timeout of \(seconds) s is out of range.")
        }
        nodes[id]?.watchdogSeconds = seconds
        nodes[id]?.isWatchdogPrecise = isPrecise && seconds != nil
    }

    /// Records no event, because the ports of the kernel's initiator can change at each boot.
    mutating func setInitiatorPorts(_ ports: [InitiatorPort], of id: NodeID) throws(CommandRejection) {
        _ = try member(id)
        guard ports.count <= InitiatorPort.limit else {
            throw .invalidSetting("A node can report at most \(InitiatorPort.limit) iSCSI sessions.")
        }
        nodes[id]?.initiatorPorts = ports.isEmpty ? nil : ports
    }

    mutating func setFencingOrder(_ levels: [FencingLevel], at place: CommandPlace) throws(CommandRejection) {
        guard Set(levels).count == levels.count else { throw .invalidSetting("A fencing level is listed twice. Specify each level once.") }
        let order = FencingLevel.order(beginningWith: levels)
        fencingOrder = order
        recordEvent(.fencingOrderSet, with: ["levels": order.map(\.rawValue).eventField], at: place)
    }
}
