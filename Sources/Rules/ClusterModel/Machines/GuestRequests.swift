import Foundation

/// Requests that a guest has received and not completed. They cannot be withdrawn, so they outlast the node service and migrations.
public struct GuestRequests: Hashable, Sendable, Codable {
    /// Why the guest was asked to shut down.
    public enum ShutdownReason: String, Hashable, Sendable, Codable, CaseIterable { case stop, restart, drain }

    /// How long a shutdown of the guest counts as the response to a request. The guest may be installing updates.
    public static let shutdownPeriod: TimeInterval = 30 * 60

    /// Why the guest was asked to shut down. Absent if no such request is pending.
    public private(set) var shutdown: ShutdownReason?
    /// Time after which a shutdown of the guest no longer counts as the response to the request.
    public private(set) var shutdownExpiresAt: Date?
    /// True until the guest agent confirms that it has thawed the file systems.
    @OmittedIfFalse public var isThawPending = false

    /// Creates a value without requests.
    public init() {}

    /// Replaces the shutdown request. nil removes it.
    public mutating func setShutdown(_ reason: ShutdownReason?, at now: Date) {
        (shutdown, shutdownExpiresAt) = (reason, reason.map { _ in now + Self.shutdownPeriod })
    }

    /// The requests that have not expired; nil if there are none.
    public func pending(at now: Date) -> GuestRequests? {
        var pending = self
        if let shutdownExpiresAt, shutdownExpiresAt <= now { pending.setShutdown(nil, at: now) }
        return pending == GuestRequests() ? nil : pending
    }
}
