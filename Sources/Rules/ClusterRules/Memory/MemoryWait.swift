import ClusterModel
import Foundation

/// Decides when a VM can start that has reserved more memory than its node has free (decision 0125).
public struct MemoryWait: Sendable {
    /// The result of a step.
    public enum Decision: Hashable, Sendable {
        case start, wait
        /// The cause is a sentence about the node.
        case reject(cause: String)
    }

    /// How long the guests may take to release their next part.
    private static let timeout = Duration.seconds(30)
    /// A guest cannot shrink for a moment if its QEMU responds slowly, or after a restart of the node service.
    private static let patience = Duration.seconds(5)

    private var lowestMiB: [UUID: Int] = [:]
    private var progressAt: Duration
    private var releasingAt: Duration

    /// Starts the wait. Times are on a monotonic clock.
    public init(at now: Duration) { (progressAt, releasingAt) = (now, now) }

    /// - Parameters:
    ///   - spareMiB: As in ``MemoryAllocation``. It includes the reservation.
    ///   - uncommittedMiB: The spare memory plus what overcommit adds to it.
    ///   - reserveMiB: The memory that the node keeps for the host.
    public mutating func step(_ claims: [MemoryClaim], spareMiB: Int, uncommittedMiB: Int, reserveMiB: Int, at now: Duration) -> Decision {
        guard spareMiB < 0 else { return .start }
        for claim in claims where claim.assignedMiB < lowestMiB[claim.definition.id] ?? .max {
            if lowestMiB.updateValue(claim.assignedMiB, forKey: claim.definition.id) != nil { progressAt = now }
        }
        guard MemoryAllocation(of: claims, spareMiB: spareMiB).releasingMiB(of: claims) == 0 else {
            releasingAt = now
            return now - progressAt > Self.timeout ? .reject(cause: "Its guests have stopped returning memory.") : .wait
        }
        // The free memory of a host fluctuates after the placement, which must not prevent a failover. The host keeps half its reserve.
        if uncommittedMiB + reserveMiB / 2 >= 0 { return .start }
        return now - releasingAt > Self.patience ? .reject(cause: "Its guests have no unused memory to return.") : .wait
    }
}
