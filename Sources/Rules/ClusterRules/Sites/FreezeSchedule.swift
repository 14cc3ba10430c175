public import Foundation

/// Selects the replication cycles that freeze a guest: one in each hour of the clock.
public struct FreezeSchedule: Hashable, Sendable {
    /// The time between two freezes if their cycles fail, in seconds.
    public static let retrySeconds = 600.0

    /// Spreads the VMs over minutes 1 to 45, so that a point usually arrives in its own hour.
    private let offset: Double
    private var completedHour: Double?
    private var attemptedAt = Date.distantPast

    /// The first freeze is due at once.
    public init(vm: UUID) { offset = 60 + Double(vm.uuid.15) * 10 }

    /// Whether a cycle that starts now freezes the guest.
    public func isDue(at now: Date) -> Bool {
        hour(of: now) != completedHour && abs(now.timeIntervalSince(attemptedAt)) >= Self.retrySeconds
    }

    /// Records that the guest is asked to freeze.
    public mutating func attempt(at now: Date) { attemptedAt = now }

    /// Records the recovery point of an attempt. A guest that has failed to freeze is not asked again in the same hour.
    public mutating func complete(capturedAt: Date) { completedHour = hour(of: capturedAt) }

    private func hour(of date: Date) -> Double { ((date.timeIntervalSince1970 - offset) / 3_600).rounded(.down) }
}
