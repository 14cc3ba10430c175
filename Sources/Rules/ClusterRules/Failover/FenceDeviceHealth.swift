import ClusterModel

/// What one node knows about the fence devices of the other nodes, and when it must test them again.
///
/// A failure never expires, and also survives a change of the device's settings. Only a successful test or fence clears it.
public struct FenceDeviceHealth: Hashable, Sendable {
    private struct Attempt: Hashable, Sendable {
        var device: FenceDevice
        /// The ``ClusterNode/lossIndex`` of the node; nil also if the node was down.
        var loss: UInt64?
        var time: Duration
    }

    /// The nodes whose devices failed their last test or fence. The caller stores them.
    public private(set) var failed: Set<NodeID>
    private var attempts: [NodeID: Attempt] = [:]

    /// - Parameter failed: The stored value of ``failed``.
    public init(failed: Set<NodeID> = []) { self.failed = failed }

    /// A BMC can lock out a client that signs in too often, so a device that is only a fallback is tested less often.
    private static func interval(isPrimary: Bool) -> Duration { .seconds(isPrimary ? 600 : 3_600) }

    /// Records the result of a test or a fence.
    ///
    /// - Parameter node: The node as it was when the device was called.
    public mutating func record(_ succeeded: Bool, for node: ClusterNode, at now: Duration) {
        guard let device = node.fenceDevice else { return }
        attempts[node.id] = Attempt(device: device, loss: node.presence == .up ? node.lossIndex : nil, time: now)
        if succeeded { failed.remove(node.id) } else { failed.insert(node.id) }
    }

    /// Forgets the devices that were removed, and those of evicted nodes.
    public mutating func retainDevices(in state: ClusterState) {
        failed = failed.filter { state.nodes[$0]?.fenceDevice != nil }
        attempts = attempts.filter { state.nodes[$0.key]?.fenceDevice != nil }
    }

    /// Whether the device of a node works; nil if it has no recent test with its current settings.
    public func result(for node: ClusterNode, isPrimary: Bool, at now: Duration) -> Bool? {
        if failed.contains(node.id) { return false }
        guard let last = attempts[node.id], last.device == node.fenceDevice else { return nil }
        return now - last.time < Self.interval(isPrimary: isPrimary) * 2 ? true : nil
    }

    /// Whether the device of a node needs a test now.
    ///
    /// - Parameter now: The time since the node service started.
    public func isDue(_ node: ClusterNode, isPrimary: Bool, at now: Duration) -> Bool {
        // The BMC of a failed host may have no power, and the leader may be using it.
        guard node.fenceDevice != nil, node.presence == .up else { return false }
        let hasFailed = failed.contains(node.id)
        guard let last = attempts[node.id], last.device == node.fenceDevice else {
            return isPrimary || hasFailed || now >= Self.interval(isPrimary: true)
        }
        return hasFailed && last.loss != node.lossIndex || now - last.time >= Self.interval(isPrimary: isPrimary)
    }
}

extension ClusterState {
    /// Whether a failover calls the fence device of a node before any other method that works.
    ///
    /// - Parameter hasReservations: Whether all volumes support fencing by persistent reservations.
    public func isFenceDevicePrimary(of node: NodeID, hasReservations: Bool) -> Bool {
        fencingLevels(of: node).first { $0 != .reservations || hasReservations } == .agent
    }
}
