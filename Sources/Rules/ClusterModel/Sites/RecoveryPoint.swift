import Foundation

/// The complete state of all disks of a VM at one instant, stored with its replica.
public struct RecoveryPoint: Hashable, Sendable, Codable {
    public var id: UUID
    /// The instant that the point contains.
    public var capturedAt: Date
    /// When the point was complete, by the clock of the site that stores it.
    public var receivedAt: Date
    /// Whether the point is kept until an administrator deletes it. A failback pins the writes that were never replicated.
    public var isPinned: Bool
    /// True if the guest's file systems were frozen at the instant; otherwise nil.
    public var isApplicationConsistent: Bool?

    public init(id: UUID, capturedAt: Date, receivedAt: Date, isPinned: Bool = false) {
        (self.id, self.capturedAt, self.receivedAt, self.isPinned) = (id, capturedAt, receivedAt, isPinned)
    }
}

/// What the owner of a primary knows about its replication. The counters restart with the node service and on a new owner.
public struct ReplicationProgress: Hashable, Sendable, Codable {
    /// The instant of the newest recovery point that the other site has confirmed.
    public var newestPointAt: Date?
    public var cycles: UInt64 = 0
    /// The bytes that were sent, after compression.
    public var sentBytes: UInt64 = 0
    /// The size of the blocks that were found changed.
    public var changedBytes: UInt64 = 0
    /// The current step, such as "comparing disks"; nil between cycles.
    public var activity: String?
    /// How much of the current step is done, from 0 to 1.
    public var fraction: Double?
    /// Why the last cycle failed; nil if it succeeded.
    public var problem: String?
    /// Why the last point that was to be application-consistent is only crash-consistent.
    public var freezeProblem: String?

    public init() {}
}
