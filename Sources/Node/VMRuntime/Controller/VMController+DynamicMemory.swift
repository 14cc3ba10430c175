import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import MachineRules
import Membership
import MigrationRules
import NodeContext
import QEMU
import VMProcess

/// What a controller knows about the memory of its VM.
struct MemoryNotes {
    var reservation: MemoryReservation?
    /// The startup size of a VM that waits for its dependencies.
    var waitingMiB: Int?
    /// Set while a QEMU process with dynamic memory exists.
    var guest: DynamicGuest?
    /// Whether ``VMController/controlMemory()`` is in progress.
    var isControlling = false
}

/// The balloon and the limits of one QEMU process.
struct DynamicGuest {
    var check: BalloonCheck
    /// The size that the guest should have. It is below the assigned size while the VM shrinks.
    var targetMiB: Int
    var residentMiB = 0
    /// The size that the kernel's limits are known to be set for.
    var limitedMiB: Int?
    /// Why the limits cannot be set.
    var limitProblem: String?
    var nextLimitAttempt = Duration.zero
    var hasRequestedStatistics = false
    /// Until then, the guest grows only for its demand, so that the next attempt of a migration continues to shrink it.
    var staysSmallUntil = Duration.zero
    /// The last result of the check, until the log has it.
    var report: BalloonReport?
}

/// Operates the balloon and the limits of a running VM (decision 0125).
///
/// To grow, the controller stores the size, raises the limits, and deflates the balloon. To shrink, it inflates the balloon, waits until
/// the process has released the memory, lowers the limits, and stores the size. The stored size is therefore never below the limits.
extension VMController {
    /// The size that the node has committed to the running guest.
    var assignedMiB: Int {
        let definition = stored.machine.definition
        return definition.memoryMiB - (definition.hasDynamicMemory ? stored.balloonMiB ?? 0 : 0)
    }

    /// The assigned size, or the previous one until the limits have been raised.
    private var enforcedMiB: Int { min(memoryNotes.guest?.limitedMiB ?? assignedMiB, assignedMiB) }

    var dynamicMemory: DynamicMemoryStatus? {
        guard let guest = memoryNotes.guest else { return nil }
        var status = guest.check.status(assignedMiB: assignedMiB, residentMiB: guest.residentMiB)
        if let problem = guest.limitProblem { (status.balloon, status.problem) = (.failed, problem) }
        return status
    }

    /// Whether the guest must stay paused because it exceeds its assigned size.
    var lacksMemory: Bool { memoryNotes.guest?.check.isPaused == true }

    var memoryPauseNote: String {
        "\(name) is paused because it exceeds its assigned memory, and \(node) has no more. Migrate the VM, or stop other VMs on \(node)."
    }

    /// Starts or ends the tracking after ``local`` has changed.
    func followProcessMemory() {
        let (reservation, previous) = (memoryNotes.reservation, dynamicMemory)
        memoryNotes.reservation = nil
        guard let local, local.machine.definition.hasDynamicMemory else {
            if memoryNotes.guest != nil { tools.memoryManager.remove(stored.machine.definition.id) }
            memoryNotes.guest = nil
            return
        }
        // Without a reservation, the process has replaced another one, or an earlier node service has started it.
        var inherited = reservation == nil ? previous : reservation?.inherited
        if inherited == nil, stored.lacksMemory == true {
            inherited = DynamicMemoryStatus(assignedMiB: assignedMiB, residentMiB: 0, balloon: .failed, isPaused: true)
        }
        let check = BalloonCheck(
            of: stored.machine.definition, acceleration: local.process.acceleration, inherited: inherited,
            isColdBoot: reservation?.isColdBoot == true, at: clock.now)
        memoryNotes.guest = DynamicGuest(check: check, targetMiB: assignedMiB)
        publishMemory()
    }

    /// Stores the size for a new process, or for the running one.
    ///
    /// - Parameter size: nil for the maximum.
    func storeAssignedSize(_ size: Int?, of definition: VMDefinition) throws {
        let balloonMiB: Int? = size.flatMap { $0 < definition.memoryMiB ? definition.memoryMiB - $0 : nil }
        let isPaused: Bool? = lacksMemory ? true : nil
        guard stored.balloonMiB != balloonMiB || stored.lacksMemory != isPaused else { return }
        try update { ($0.balloonMiB, $0.lacksMemory) = (balloonMiB, isPaused) }
    }

    func applyLimits(forMiB size: Int, of definition: VMDefinition, to process: MachineProcess) async throws {
        guard configuration.memoryLimits != false else { return }
        let limits = MemoryLimits(of: definition, assignedMiB: size, acceleration: process.acceleration)
        try await tools.launcher.limitMemory(of: process, running: definition, to: limits)
    }

    /// Accepts a size from ``MemoryManager``, unless the admission rule objects.
    ///
    /// - Parameter assigned: The size that the decision was based on.
    func resizeMemory(toMiB size: Int, from assigned: Int) {
        var activities = localConditions
        if let copy = queue.lock.copy {
            activities.append(copy.activity)
        } else if let operation = currentOperation, !operation.isPeriodic {
            activities.append(operation.activity)
        }
        let mustWait = activities.contains { VMOperation.resizeMemory.admission(during: $0) != .run }
        guard let guest = memoryNotes.guest, assigned == assignedMiB, !mustWait else { return }
        var size = size
        if clock.now < guest.staysSmallUntil {
            size = min(size, stored.machine.definition.clampedMemory(max(assigned, guest.check.demandMiB ?? 0)))
        }
        do {
            if size > assigned { try storeAssignedSize(size, of: stored.machine.definition) }
            memoryNotes.guest?.targetMiB = size
        } catch { log("failed to store the memory size of a VM", error) }
        publishMemory()
    }

    /// Measures the guest, and takes one step toward its target. It needs no lock, because an overrun must be stopped at any time.
    func controlMemory() async {
        guard let local, memoryNotes.guest != nil, !memoryNotes.isControlling else { return }
        memoryNotes.isControlling = true
        defer { memoryNotes.isControlling = false }
        if let guest = memoryNotes.guest, guest.limitedMiB != assignedMiB, clock.now >= guest.nextLimitAttempt {
            _ = await setLimits(of: local, forMiB: assignedMiB)
        }
        let wasReset = await local.takeReset()
        let isTransferring = isMigrating || isReceiving || copies.memory != nil
        guard var sample = await local.balloonSample(queriesQEMU: !isTransferring, logger: logger) else { return }
        if let guest = memoryNotes.guest, guest.check.needsQEMUSize(sample, assignedMiB: enforcedMiB, at: clock.now) {
            sample.qemuMiB = await local.qemuMemoryMiB(logger: logger)
        }
        guard self.local === local else { return }
        let action = evaluate(sample, wasReset: wasReset)
        do {
            if let action { try await perform(action, on: local) }
            if sample.isRunning { try await moveBalloon(of: local, sample) }
        } catch { log("failed to control the memory of a VM, will retry", error, .info) }
    }

    /// Proposes the last result of the balloon check to the log.
    func reportBalloon() async {
        guard let report = memoryNotes.guest?.report, let entry = await logEntry, entry.owner == registry.nodeID else { return }
        // Placement must not count the startup size of a VM that its node cannot limit.
        if case .verified = report, memoryNotes.guest?.limitProblem != nil { return }
        switch await registry.order(.recordBalloon(machine: name, epoch: entry.epoch, report: report)) {
        case .applied: break
        case .rejected(let reason):
            logger.warning("the log has rejected the state of a balloon", metadata: ["vm": "\(name)", "reason": "\(reason)"])
        case .notTaken(let reason), .unknown(let reason):
            return logger.info("failed to record the state of a balloon, will retry", metadata: ["vm": "\(name)", "reason": "\(reason)"])
        }
        if memoryNotes.guest?.report == report { memoryNotes.guest?.report = nil }
    }

    /// Shrinks the guest if the destination of a migration needs that, and returns what the destination must assign.
    ///
    /// - Parameter capacityMiB: The free and the reclaimable memory of the destination.
    func prepareMemoryForMigration(capacityMiB: Int) async throws(APIError) -> DynamicMemoryStatus? {
        guard let before = dynamicMemory else { return nil }
        let definition = stored.machine.definition
        let availableMiB = capacityMiB - memoryReserveMiB
        if !before.isPaused, definition.requiredMemoryMiB(assignedMiB: before.assignedMiB) > availableMiB {
            let size = min(max(definition.assignedMiB(committedMiB: availableMiB), before.migrationMiB), before.assignedMiB)
            memoryNotes.guest?.targetMiB = size
            memoryNotes.guest?.staysSmallUntil = clock.now + .seconds(120)
            // The request has a deadline of 30 s.
            let hasShrunk: Bool? = await yielding { () async -> Bool in
                await poll(within: .seconds(20), every: .milliseconds(200), clock: clock, until: { assignedMiB <= size })
            }
            guard hasShrunk == true else {
                throw error(
                    .refused,
                    "\(name) has not yet shrunk to the \(size) MiB that the destination can assign. Try again, or choose another node.")
            }
        }
        var status = dynamicMemory ?? before
        // The destination assigns a paused guest its demand, so the guest runs there.
        if status.isPaused { (status.assignedMiB, status.isPaused) = (status.migrationMiB, false) }
        return status
    }

    private func evaluate(_ sample: BalloonSample, wasReset: Bool) -> BalloonCheck.Action? {
        guard var guest = memoryNotes.guest else { return nil }
        let definition = stored.machine.definition
        // Hot-added memory raises the assigned size. A failed balloon ends a shrink.
        if guest.check.definition.memoryMiB != definition.memoryMiB || guest.check.state != .working { guest.targetMiB = assignedMiB }
        guest.check.definition = definition
        if wasReset { guest.check.reset(at: clock.now) }
        let size = enforcedMiB
        let action = guest.check.step(sample, assignedMiB: size, targetMiB: min(guest.targetMiB, size), at: clock.now)
        guest.residentMiB = sample.residentMiB
        memoryNotes.guest = guest
        publishMemory()
        return action
    }

    private func perform(_ action: BalloonCheck.Action, on local: LocalMachine) async throws {
        switch action {
        case .report(let report): memoryNotes.guest?.report = report
        case .pause:
            // Before the pause, so that the cancellation cannot be blocked. The next step pauses the guest again if that resumes it.
            await cancelMigration(for: .powerOff, within: .zero)
            if stored.lacksMemory != true {
                note { $0.lacksMemory = true }
                recordEvent(name, memoryPauseNote, .error)
            }
            try await local.pause()
        case .resume:
            // Reconciliation resumes the guest, after it has checked the quorum and the ownership.
            note { $0.lacksMemory = nil }
            recordEvent(name, "\(name) has enough memory again, and resumes on \(node).", .information)
        case .restart:
            recordEvent(name, "\(name) is restarted, because it needs more memory to boot than \(node) can assign.", .warning)
            try await reboot(force: true)
        }
    }

    private func moveBalloon(of local: LocalMachine, _ sample: BalloonSample) async throws {
        guard self.local === local, let guest = memoryNotes.guest else { return }
        if !guest.hasRequestedStatistics {
            try await local.pollBalloonStatistics()
            memoryNotes.guest?.hasRequestedStatistics = true
        }
        let wanted = guest.check.balloonTargetMiB(
            for: min(guest.check.testTargetMiB ?? guest.targetMiB, guest.targetMiB, guest.limitedMiB ?? .max))
        if sample.actualMiB != wanted { try await local.setBalloon(toMiB: wanted) }
        // A long inflation releases its memory in parts.
        let size = max(guest.targetMiB, sample.actualMiB)
        guard size < assignedMiB, size == guest.targetMiB || assignedMiB - size >= 256, guest.check.canShrink,
            guest.check.hasReached(size, in: sample)
        else { return }
        let definition = stored.machine.definition
        guard await setLimits(of: local, forMiB: size), stored.machine.definition.memoryMiB == definition.memoryMiB else { return }
        try storeAssignedSize(size, of: definition)
        if let target = memoryNotes.guest?.targetMiB, target > size { memoryNotes.guest?.targetMiB = size }
        publishMemory()
    }

    /// Returns whether the process still exists and has the limits. At the maximum, this proves that limits can be set.
    private func setLimits(of local: LocalMachine, forMiB size: Int) async -> Bool {
        var failure: (any Error)?
        do { try await applyLimits(forMiB: size, of: stored.machine.definition, to: local.process) } catch { failure = error }
        guard self.local === local, var guest = memoryNotes.guest else { return false }
        if let failure {
            if guest.limitProblem == nil { log("cannot limit the memory of a VM", failure) }
            guest.limitProblem = "the node cannot set memory limits (see the validation test system/dynamic-memory)"
            guest.nextLimitAttempt = clock.now + .seconds(5)
            // After a failure to lower the limits, they are unknown. After a failure to raise them, the guest must stay below the old ones.
            if size < assignedMiB { guest.limitedMiB = nil }
        } else {
            (guest.limitedMiB, guest.limitProblem) = (size, nil)
        }
        memoryNotes.guest = guest
        return failure == nil
    }

    private func publishMemory() {
        guard let guest = memoryNotes.guest else { return }
        let claim = MemoryClaim(
            definition: stored.machine.definition, assignedMiB: assignedMiB, demandMiB: guest.check.demandMiB,
            canShrink: guest.check.canShrink && guest.limitProblem == nil)
        tools.memoryManager.publish(claim, fault: dynamicMemory?.fault)
    }
}
