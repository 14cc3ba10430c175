import ClusterModel
import Foundation

/// Decides when and how a drain migrates one VM, and when it gives up.
///
/// A live migration is always retried live. A retry can raise the downtime limit to that of the VM's policy, and the source pauses the
/// guest only when the predicted downtime is within that limit.
public struct DrainAttempts: Hashable, Sendable {
    /// What the drain does next for the VM.
    public enum Step: Hashable, Sendable {
        case migrate(MigrationKind, maxDowntimeMilliseconds: Int)
        /// The delay before the next attempt has not passed.
        case wait
        case giveUp(reason: String)
    }

    private static let retryDelays: [Duration] = [.seconds(2), .seconds(20)]
    /// A migration that fails after this many passes was not converging.
    private static let convergencePasses = 15

    private var request: DrainRequest?
    private var policy = MachinePolicy()
    private var count = 0
    private var failedAt: Duration?

    public init() {}

    /// Returns the next step for a VM that is still on the node and is not migrating. A new request or policy resets the attempts.
    ///
    /// - Parameter last: The most recent migration of the VM from this node.
    public mutating func next(for machine: ClusterMachine, request: DrainRequest, last: MigrationRecord?, at now: Duration) -> Step {
        let current = machine.policy ?? MachinePolicy()
        if request != self.request || current != policy { (self.request, policy, count, failedAt) = (request, current, 0, nil) }
        guard count <= Self.retryDelays.count else { return .giveUp(reason: explanation(for: machine.name, last: last)) }
        if count > 0 {
            let since = failedAt ?? now
            failedAt = since
            if now - since < Self.retryDelays[count - 1] { return .wait }
        }
        let standard = MigrationOrder.defaultDowntimeMilliseconds
        if policy.departure == .quick { return .migrate(.quick, maxDowntimeMilliseconds: standard) }
        let usesLimit = count == Self.retryDelays.count || count > 0 && last?.passes ?? 0 >= Self.convergencePasses
        return .migrate(.live, maxDowntimeMilliseconds: usesLimit ? policy.drainDowntimeLimit : min(standard, policy.drainDowntimeLimit))
    }

    /// Counts a migration that the node has accepted.
    public mutating func recordStart() { (count, failedAt) = (count + 1, nil) }

    private func explanation(for vm: VMName, last: MigrationRecord?) -> String {
        let failure = "\(count) migrations of \(vm) failed." + (last.map { " Last error: \($0.message)" } ?? "")
        guard policy.departure != .quick else { return failure + " Fix the cause and repeat the drain." }
        return failure + " Fix the cause and repeat the drain, or allow more than \(policy.drainDowntimeLimit) ms of downtime with "
            + "`apus vm set \(vm) drainDowntime=TIME` or `drain=quick`."
    }
}

/// Identifies the most recent request to drain a node.
public struct DrainRequest: Hashable, Sendable {
    private let event: UInt64?
    /// A repeated rolling update finds the node draining, and records no new drain event.
    private let update: UUID?

    public init(for node: NodeID, in state: ClusterState) {
        event = state.history.last { $0.kind == .nodeDraining && $0.node == node }?.id
        update = state.update?.id
    }

    /// The event with which the leader reports that it has given up. Other nodes match this text, so do not reword it.
    public static func failureMessage(for node: NodeName) -> String { "The drain of \(node) cannot complete." }
}
