import ClusterModel

/// What came of one way to fence a node.
public enum FencingOutcome: Hashable, Sendable {
    /// It writes nothing any more, and why that is certain.
    case proven(String)
    case failed(String)
}

/// Goes through the levels of fencing, and says when it is proven that a lost node writes nothing any more.
///
/// One proof is enough. Its registrations are removed all the same: whoever is switched on again without the cluster's leave must not write either.
public struct FencingAttempt: Hashable, Sendable {
    private let levels: [FencingLevel]
    private var left: [FencingLevel]
    private var (proofs, failures): ([String], [String]) = ([], [])
    private let hasNFS: Bool
    private let hasStorageAdapter: Bool
    private var isProven = false

    /// - Parameters:
    ///   - levels: ``ClusterState/fencingLevels(of:)``.
    ///   - hasNFS: Whether the cluster has a volume on NFS. Reservations then fence the node only from the other volumes.
    ///   - hasStorageAdapter: Whether a VM of the node has a storage adapter, which reservations do not stop.
    public init(levels: [FencingLevel], hasNFS: Bool = false, hasStorageAdapter: Bool = false) {
        (self.levels, left, self.hasNFS, self.hasStorageAdapter) = (levels, levels, hasNFS, hasStorageAdapter)
    }

    /// What to try next; nil when nothing is left to be done.
    ///
    /// `isLast`: Nothing harder follows, so it is tried once and not for a while.
    public var next: (level: FencingLevel, isLast: Bool)? {
        guard let level = left.first(where: { !isProven || $0 == .reservations }) else { return nil }
        return (level, isProven || level == levels.last)
    }

    public mutating func note(_ outcome: FencingOutcome, of level: FencingLevel) {
        left.removeAll { $0 == level }
        switch outcome {
        case .proven(let why):
            proofs.append(why)
            if level != .reservations || !hasNFS && !hasStorageAdapter { isProven = true }
        case .failed(let why): failures.append(why)
        }
    }

    /// Of all that was tried, for the history.
    public var outcome: FencingOutcome {
        if isProven { return .proven(proofs.joined(separator: " ")) }
        var cause = hasNFS ? ["Only a power-off or a reset fences a node from the volumes on NFS."] : []
        if hasStorageAdapter { cause.append("Only a power-off or a reset fences a VM with a storage adapter.") }
        let advice = levels == [.reservations] ? ["The node has no fence device and no watchdog."] : []
        return .failed((cause + failures + advice).joined(separator: " "))
    }
}

extension ClusterNode {
    /// The time from the loss of the node and its reset request until its watchdog has certainly reset it (decision 0127).
    ///
    /// The node can hold a lease for ``HeartbeatTiming/lease`` more. A precise watchdog expires one timeout later. Any other watchdog can be
    /// fed once more just before it expires. A tenth is added for clocks of different speed.
    public var untilReset: Duration? {
        watchdogSeconds.map { (HeartbeatTiming.lease + .seconds(isWatchdogPrecise ? $0 : 2 * $0)) * 11 / 10 }
    }

    /// Whether its watchdog has reset it. Feeding the watchdog needs quorum or a lease from the storage heartbeat.
    ///
    /// - Parameter absence: For how long it has had neither, without a break; nil when that is not known of this loss.
    public func resetByWatchdog(after absence: Duration?) -> FencingOutcome {
        guard let watchdogSeconds, let untilReset, let absence else { return .failed("The node has no watchdog.") }
        let seconds = Int((untilReset / .seconds(1)).rounded())
        guard absence >= untilReset else {
            return .failed(
                "The watchdog resets the node after \(watchdogSeconds) s without quorum. The reset is certain \(seconds) s after the failure."
            )
        }
        return .proven("The watchdog has reset the node, which had no quorum for \(seconds) s.")
    }
}
