import ClusterModel

/// What a destination has established before the source's resume request: QEMU has the whole VM, and the ownership record is written.
///
/// It saves repeating these steps while the guest is paused. It never resumes a guest without the request.
public struct PreparedTakeover: Hashable, Sendable {
    /// After this time, the destination checks QEMU and the shared disk again.
    public static let lifetime = Duration.seconds(1)

    public let record: OwnershipRecord
    private let writtenAt: Duration

    public init(record: OwnershipRecord, writtenAt: Duration) {
        self.record = record
        self.writtenAt = writtenAt
    }

    /// Whether the result still holds for a resume request.
    ///
    /// - Parameters:
    ///   - log: The owner in the configuration log, read after the request arrived.
    ///   - isCopyWaiting: Whether QEMU is alive and has not been asked to resume the guest.
    public func isValid(for epoch: UInt64, log: OwnershipRecord, isCopyWaiting: Bool, at now: Duration) -> Bool {
        isCopyWaiting && record.epoch == epoch && record == log && now - writtenAt < Self.lifetime
    }
}
