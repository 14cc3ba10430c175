import ClusterModel
import MigrationRules

/// How an ending reads to the operator.
package struct EndingReport {
    package var outcome: MigrationOutcome
    package var owner: NodeName?
    package var isRunning: Bool
    package var message: String

    /// - Parameters:
    ///   - before: What the machine did when it was to be moved.
    ///   - standstill: Why one that ran does not run yet.
    package init(
        ending: SourceEnding, order: MigrationOrder, source: NodeName, before: VMRunState, standstill: String?, hasShutDown: Bool,
        hasCrashed: Bool
    ) {
        switch ending {
        case .moved:
            outcome = .completed
            owner = order.destination
            isRunning = before != .paused
            message = "\(order.vm) is \(isRunning ? "running" : "paused") on \(order.destination)."
        case .kept(let failure) where hasShutDown:
            outcome = failure == .cancelled ? .cancelled : .failed
            owner = source
            isRunning = false
            message = "\(failure) \(order.vm) is stopped on \(source). Start it again with: apus vm start \(order.vm)"
        case .kept(let failure) where hasCrashed:
            outcome = failure == .cancelled ? .cancelled : .failed
            owner = source
            isRunning = false
            message = "\(failure) \(order.vm) stays on \(source), where its crash policy applies."
        case .kept(let failure) where before != .running:
            outcome = failure == .cancelled ? .cancelled : .failed
            owner = source
            isRunning = false
            message =
                before == .ioError
                ? "\(failure) \(order.vm) stays on \(source) and is still waiting for its disk."
                : "\(failure) \(order.vm) stays on \(source) and is still paused."
        case .kept(let failure):
            outcome = failure == .cancelled ? .cancelled : .failed
            owner = source
            isRunning = standstill == nil
            message =
                standstill.map { "\(failure) \(order.vm) stays on \(source), which tries to resume it: \($0)" }
                ?? "\(failure) \(order.vm) runs on \(source) as before."
        case .sourceDied(let reason):
            outcome = .failed
            owner = source
            isRunning = false
            message = "\(reason) \(source) owns \(order.vm) and applies its crash policy. The VM is not running on \(order.destination)."
        case .destinationRestarts(let reason):
            outcome = .failed
            owner = order.destination
            isRunning = false
            message =
                "\(order.destination) owns \(order.vm): \(reason) The crash policy of the VM applies on that node. "
                + "Its disks are intact."
        case .failedOver(let successor):
            outcome = .failed
            owner = successor
            isRunning = false
            message =
                "\(order.destination) failed before it confirmed that \(order.vm) was running, so \(successor) restarts the VM "
                + "from its disks."
        case .lost(let reason):
            outcome = .lost
            owner = order.destination
            isRunning = false
            message =
                "The memory state of \(order.vm) was lost: \(reason) Its disks are intact. Start it again with: "
                + "apus vm start \(order.vm)"
        }
    }
}

extension SourceEnding {
    /// Whether it is so also when the last effects were cut short.
    var isKnownAnyway: Bool {
        switch self {
        case .moved, .destinationRestarts, .failedOver, .lost: true
        case .kept, .sourceDied: false
        }
    }
}
