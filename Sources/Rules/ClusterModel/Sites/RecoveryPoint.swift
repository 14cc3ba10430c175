import Foundation

/// The complete state of all disks of a VM at one instant, stored with its replica.
public struct RecoveryPoint: Hashable, Sendable, Codable {
    public var id: UUID
    /// The instant that the point contains.
    public var capturedAt: Date
    /// When the point was complete at the site that stores it, by the clock of that site.
    public var receivedAt: Date
    /// Whether the point is kept until an administrator deletes it. A failback pins the writes that were never replicated.
    public var isPinned: Bool
    /// True if the guest file systems were frozen at the instant.
    public var isApplicationConsistent: Bool?

    public init(id: UUID, capturedAt: Date, receivedAt: Date, isPinned: Bool = false) {
        (self.id, self.capturedAt, self.receivedAt, self.isPinned) = (id, capturedAt, receivedAt, isPinned)
    }
}

/// What the owner of a primary knows about its replication. The counters restart with the node service and on a new owner.
public struct ReplicationProgress: Hashable, Sendable, Codable {
    /// The instant of the newest recovery point that the other site has confirmed.
    public var newestPointAt: Date?
    /// Completed cycles. The counters restart with the node service and on a new owner.
    public var cycles: UInt64 = 0
    /// Bytes sent after compression.
    public var sentBytes: UInt64 = 0
    /// The size of the blocks that were found changed.
    public var changedBytes: UInt64 = 0
    /// Current step. Absent between cycles. An example is "comparing disks".
    public var activity: String?
    /// Progress of the current step, from 0 to 1.
    public var fraction: Double?
    /// Why the last cycle failed.
    public var problem: String?
    /// Why the last point that was to be application-consistent is only crash-consistent.
    public var freezeProblem: String?
    /// True if the VM is encrypted and its replica is not. Only nodes of release 0.5.0 report it. Later releases report a problem.
    @OmittedIfFalse public var isReplicaUnencrypted = false

    public init() {}
}
