import Foundation

/// A site failover whose recovery points are kept, so that the administrator can still choose another one (decision 0072).
public struct UncommittedFailover: Hashable, Sendable, Codable {
    /// The snapshot that holds the newest recovery point in each thin disk.
    public static let snapshotName = "apus-failover"

    /// The recovery point that the VM started from, or that is being restored.
    public var point: UUID
    /// Whether the disks may hold only a part of the point. The VM must not start.
    public var isRestoring: Bool

    /// Creates the state in which a failover begins.
    public init(restoring point: UUID) { (self.point, isRestoring) = (point, true) }
}

extension ClusterMachine {
    /// Whether the VM has failed over to this site, and its other recovery points can still be tested and selected.
    public var canSwitchPoint: Bool { uncommittedFailover != nil && replication?.role == .primary }

    /// Whether a failover of this primary restores a recovery point: the requested one, or the one whose restore was interrupted.
    public func acceptsFailover(toPoint point: String?) -> Bool {
        canSwitchPoint && (point != nil || uncommittedFailover?.isRestoring == true)
    }

    /// Why the disks cannot be used until the failover is repeated; nil if they can.
    public var incompleteFailoverProblem: String? {
        guard canSwitchPoint, uncommittedFailover?.isRestoring == true else { return nil }
        return "The failover of \(name) has not finished restoring its recovery point. To complete it, run: apus replica failover \(name)"
    }
}
