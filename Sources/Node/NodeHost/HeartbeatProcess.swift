import Heartbeat
import Logging
import MachineRules
import QEMU
import Synchronization
import Watchdog

/// This node's `apus-heartbeat`: its assignment, its process and its lease. The process keeps running when the service exits.
package final class HeartbeatProcess: Sendable {
    private let directory: HeartbeatDirectory
    private let arguments: [String]
    private let logger: Logger
    private let current: Mutex<HeartbeatAssignment?>

    /// Takes over the assignment of the previous service.
    package init(runtime: String, usesKernelDisks: Bool, logger: Logger) {
        let directory = HeartbeatDirectory(runtime: runtime)
        self.directory = directory
        self.logger = logger
        arguments = ["--runtime", runtime] + (usesKernelDisks ? ["--kernel-disks"] : [])
        var previous: HeartbeatAssignment?
        do { previous = try directory.assignment() } catch {
            logger.warning("the heartbeat assignment is unreadable and will be replaced", metadata: ["error": "\(error)"])
        }
        current = Mutex(previous)
    }

    /// nil while the node writes no heartbeat.
    package var assignment: HeartbeatAssignment? { current.withLock { $0 } }

    /// Whether VMs may run without quorum now.
    package var lease: HeartbeatLease.State {
        guard let assignment, let end = directory.guestLease.end else { return .unused }
        guard BootClock.now < end else { return .expired }
        return assignment.allowsIsolation ? .valid : .unused
    }

    /// Whether QEMU may be unresponsive only because it waits for a volume or was suspended.
    package var isStalled: Bool { assignment.map(directory.isStalled) == true || directory.areGuestsSuspended }

    package func assign(_ new: HeartbeatAssignment?) throws {
        guard new != assignment else { return }
        try directory.assign(new)
        current.withLock { $0 = new }
    }

    /// Starts the process if it has an assignment and is not running.
    ///
    /// - Parameter mayRestart: Whether an outdated process may be replaced. The lease can lapse meanwhile, so that needs quorum.
    package func keepRunning(mayRestart: Bool) async throws {
        guard assignment != nil else { return }
        if let running = DetachedProgram.running(record: directory.processRecord) {
            guard mayRestart, running.isOutdated || running.arguments.dropFirst().filter({ !$0.isEmpty }) != arguments else { return }
            await running.end()
        }
        try DetachedProgram.start(
            DetachedProgram.path(besideThisOne: "apus-heartbeat"), arguments, log: directory.log, record: directory.processRecord)
        logger.notice("started the storage heartbeat", metadata: ["log": "\(directory.log)"])
    }

    /// Tells the process that this service pauses the VMs itself for the next second.
    package func renewServiceLease() throws {
        if assignment != nil { try directory.serviceLease.renew(until: BootClock.now + .seconds(1)) }
    }

    /// Tells the process that this service cannot pause the VMs. The process suspends them if their lease has expired.
    package func revokeServiceLease() throws {
        if assignment != nil { try directory.serviceLease.renew(until: nil) }
    }

    /// Continues the guests that the process has suspended.
    ///
    /// - Parameter endForeign: Ends the VMs that belong to other nodes by now. It is called first.
    package func resumeGuests(after endForeign: @Sendable () async throws -> Void) async throws {
        guard directory.areGuestsSuspended else { return }
        try await endForeign()
        try directory.resumeGuests()
        logger.warning("resumed the VMs that were suspended because apusd could not pause them", metadata: ["log": "\(directory.log)"])
    }
}
