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
