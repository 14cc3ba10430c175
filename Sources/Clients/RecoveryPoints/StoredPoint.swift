import Foundation

/// A recovery point: the content of all disks of a VM at one instant.
public struct StoredPoint: Hashable, Codable, Sendable {
    /// The ID that the sender chose.
    public var id: UUID
    /// The instant on the sender's clock. It has no effect on retention.
    public var capturedAt: Date
    /// The time of the commit on the receiver's clock.
    public var receivedAt: Date
    /// When an hourly point expires. It is nil for other points, and never changes.
    public var keepUntil: Date?
    /// Whether the point is exempt from expiration.
    public var isPinned: Bool
    /// Data that the store does not interpret, such as the VM definition.
    public var metadata: Data
    /// The size of each disk, by name.
    public var diskByteCounts: [String: UInt64]
    /// True if the guest's file systems were frozen at the instant; otherwise nil.
    public var isApplicationConsistent: Bool?
}
