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

/// Operates the balloon and the limits of a running VM (decision 0125).
///
/// To grow, it stores the size, raises the limits, and deflates the balloon. To shrink, it inflates the balloon, waits until the process
/// has released the memory, lowers the limits, and stores the size. The stored size is therefore never below the limits.
final class DynamicMemory: VMFeature {
    /// The balloon and the limits of one QEMU process.
    private struct Guest {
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

    var reservation: Reservation?
    /// The startup size of a VM that waits for its dependencies.
    var waitingMiB: Int?
    /// Set while a QEMU process with dynamic memory exists.
    private var guest: Guest?
    /// Whether ``control(_:)`` is in progress.
    private var isControlling = false

    /// Whether the guest must stay paused because it exceeds its assigned size.
    var isPaused: Bool { guest?.check.isPaused == true }

    func status(of vm: isolated some FeatureHandle) -> DynamicMemoryStatus? {
        guard let guest else { return nil }
        var status = guest.check.status(assignedMiB: vm.assignedMiB, residentMiB: guest.residentMiB)
        if let problem = guest.limitProblem { (status.balloon, status.problem) = (.failed, problem) }
        return status
    }

    // MARK: Lifecycle

    func processChanged(_ vm: isolated some FeatureHandle) {
        let (reservation, previous) = (self.reservation, status(of: vm))
        self.reservation = nil
        guard let local = vm.local, local.machine.definition.hasDynamicMemory else {
            if guest != nil { vm.tools.memoryManager.remove(vm.stored.machine.definition.id) }
            guest = nil
            return
        }
        // Without a reservation, the process has replaced another one, or an earlier node service has started it.
        var inherited = reservation == nil ? previous : reservation?.inherited
        if inherited == nil, vm.stored.lacksMemory == true {
            inherited = DynamicMemoryStatus(assignedMiB: vm.assignedMiB, residentMiB: 0, balloon: .failed, isPaused: true)
        }
        let check = BalloonCheck(
            of: vm.stored.machine.definition, acceleration: local.process.acceleration, inherited: inherited,
            isColdBoot: reservation?.isColdBoot == true, at: vm.clock.now)
        guest = Guest(check: check, targetMiB: vm.assignedMiB)
        publish(vm)
    }

    /// Proposes the last result of the balloon check to the log.
    func reconcile(_ vm: isolated some FeatureHandle, with local: LocalMachine) async {
        guard let report = guest?.report, let entry = await vm.logEntry, entry.owner == vm.registry.nodeID else { return }
        // Placement must not count the startup size of a VM that its node cannot limit.
        if case .verified = report, guest?.limitProblem != nil { return }
        let name = vm.name
        switch await vm.registry.order(.recordBalloon(machine: name, epoch: entry.epoch, report: report)) {
        case .applied: break
        case .rejected(let reason):
            vm.logger.warning("the log has rejected the state of a balloon", metadata: ["vm": "\(name)", "reason": "\(reason)"])
        case .notTaken(let reason), .unknown(let reason):
            return vm.logger.info(
                "failed to record the state of a balloon, will retry", metadata: ["vm": "\(name)", "reason": "\(reason)"])
        }
        if guest?.report == report { guest?.report = nil }
    }

    func release(_ vm: isolated some FeatureHandle) {
        reservation = nil
        // Otherwise, the claim ends with its process.
        if guest != nil, vm.isForgotten { vm.tools.memoryManager.remove(vm.stored.machine.definition.id) }
    }

    func describe(_ vm: isolated some FeatureHandle, in status: inout VMStatus) async { status.dynamicMemory = self.status(of: vm) }

    // MARK: Sizes

    /// Stores the size for a new process, or for the running one.
    ///
    /// - Parameter size: nil for the maximum.
    func store(_ vm: isolated some FeatureHandle, size: Int?, of definition: VMDefinition) throws {
        let balloonMiB: Int? = size.flatMap { $0 < definition.memoryMiB ? definition.memoryMiB - $0 : nil }
        let lacksMemory: Bool? = isPaused ? true : nil
        guard vm.stored.balloonMiB != balloonMiB || vm.stored.lacksMemory != lacksMemory else { return }
        try vm.update { ($0.balloonMiB, $0.lacksMemory) = (balloonMiB, lacksMemory) }
    }

    /// Sets the memory limits of a process for an assigned size.
    static func applyLimits(
        _ vm: isolated some VMHandle, forMiB size: Int, of definition: VMDefinition, to process: MachineProcess
    ) async throws {
        guard vm.configuration.memoryLimits != false else { return }
        let limits = MemoryLimits(of: definition, assignedMiB: size, acceleration: process.acceleration)
        try await vm.tools.launcher.limitMemory(of: process, running: definition, to: limits)
    }

    /// Accepts a size from ``MemoryManager``, unless the admission rule objects.
    ///
    /// - Parameter assigned: The size that the decision was based on.
    func resize(_ vm: isolated some FeatureHandle, toMiB size: Int, from assigned: Int) {
        let mustWait = vm.activities.contains { VMOperation.resizeMemory.admission(during: $0) != .run }
        guard let guest, assigned == vm.assignedMiB, !mustWait else { return }
        var size = size
        if vm.clock.now < guest.staysSmallUntil {
            size = min(size, vm.stored.machine.definition.clampedMemory(max(assigned, guest.check.demandMiB ?? 0)))
        }
        do {
            if size > assigned { try store(vm, size: size, of: vm.stored.machine.definition) }
            self.guest?.targetMiB = size
        } catch { vm.log("failed to store the memory size of a VM", error) }
        publish(vm)
    }

    /// Shrinks the guest if the destination of a migration needs that, and returns what the destination must assign.
    ///
    /// - Parameter capacityMiB: The free and the reclaimable memory of the destination.
    func prepareMigration(_ vm: isolated some FeatureHandle, capacityMiB: Int) async throws(APIError) -> DynamicMemoryStatus? {
        guard let before = status(of: vm) else { return nil }
        let definition = vm.stored.machine.definition
        let availableMiB = capacityMiB - memoryReserveMiB
        if !before.isPaused, definition.requiredMemoryMiB(assignedMiB: before.assignedMiB) > availableMiB {
            let size = min(max(definition.assignedMiB(committedMiB: availableMiB), before.migrationMiB), before.assignedMiB)
            guest?.targetMiB = size
            guest?.staysSmallUntil = vm.clock.now + .seconds(120)
            // The request has a deadline of 30 s.
            let hasShrunk: Bool? = await vm.yielding { () async -> Bool in
                await poll(within: .seconds(20), every: .milliseconds(200), clock: vm.clock, until: { vm.assignedMiB <= size })
            }
            guard hasShrunk == true else {
                throw vm.error(
                    .refused,
                    "\(vm.name) has not yet shrunk to the \(size) MiB that the destination can assign. Try again, or choose another node.")
            }
        }
        var offered = status(of: vm) ?? before
        // The destination assigns a paused guest its demand, so the guest runs there.
        if offered.isPaused { (offered.assignedMiB, offered.isPaused) = (offered.migrationMiB, false) }
        return offered
    }

    // MARK: Balloon

    /// Measures the guest, and takes one step toward its target. It needs no lock, because an overrun must be stopped at any time.
    func control(_ vm: isolated some FeatureHandle) async {
        guard let local = vm.local, guest != nil, !isControlling else { return }
        isControlling = true
        defer { isControlling = false }
        if let guest, guest.limitedMiB != vm.assignedMiB, vm.clock.now >= guest.nextLimitAttempt {
            _ = await setLimits(vm, of: local, forMiB: vm.assignedMiB)
        }
        let wasReset = await local.takeReset()
        let isTransferring = vm.isMigrating || vm.isReceiving || vm.copies.memory != nil
        guard var sample = await local.balloonSample(queriesQEMU: !isTransferring, logger: vm.logger) else { return }
        let enforced = enforcedMiB(vm)
        if let guest, guest.check.needsQEMUSize(sample, assignedMiB: enforced, at: vm.clock.now) {
            sample.qemuMiB = await local.qemuMemoryMiB(logger: vm.logger)
        }
        guard vm.local === local else { return }
        let action = evaluate(vm, sample, wasReset: wasReset)
        do {
            if let action { try await perform(vm, action, on: local) }
            if sample.isRunning { try await moveBalloon(vm, of: local, sample) }
        } catch { vm.log("failed to control the memory of a VM, will retry", error, .info) }
    }

    /// The assigned size, or the previous one until the limits have been raised.
    private func enforcedMiB(_ vm: isolated some FeatureHandle) -> Int { min(guest?.limitedMiB ?? .max, vm.assignedMiB) }

    private func evaluate(_ vm: isolated some FeatureHandle, _ sample: BalloonSample, wasReset: Bool) -> BalloonCheck.Action? {
        guard var guest else { return nil }
        let definition = vm.stored.machine.definition
        // Hot-added memory raises the assigned size. A failed balloon ends a shrink.
        if guest.check.definition.memoryMiB != definition.memoryMiB || guest.check.state != .working { guest.targetMiB = vm.assignedMiB }
        guest.check.definition = definition
        if wasReset { guest.check.reset(at: vm.clock.now) }
        let size = enforcedMiB(vm)
        let action = guest.check.step(sample, assignedMiB: size, targetMiB: min(guest.targetMiB, size), at: vm.clock.now)
        guest.residentMiB = sample.residentMiB
        self.guest = guest
        publish(vm)
        return action
    }

    private func perform(_ vm: isolated some FeatureHandle, _ action: BalloonCheck.Action, on local: LocalMachine) async throws {
        switch action {
        case .report(let report): guest?.report = report
        case .pause:
            // Before the pause, so that the cancellation cannot be blocked. The next step pauses the guest again if that resumes it.
            await vm.cancelMigration(for: .powerOff, within: .zero)
            if vm.stored.lacksMemory != true {
                vm.note { $0.lacksMemory = true }
                vm.recordEvent(vm.name, vm.memoryPauseNote, .error)
            }
            try await local.pause()
        case .resume:
            // Reconciliation resumes the guest, after it has checked the quorum and the ownership.
            vm.note { $0.lacksMemory = nil }
            vm.recordEvent(vm.name, "\(vm.name) has enough memory again, and resumes on \(vm.node).", .information)
        case .restart:
            vm.recordEvent(vm.name, "\(vm.name) is restarted, because it needs more memory to boot than \(vm.node) can assign.", .warning)
            try await vm.reboot(force: true)
        }
    }

    private func moveBalloon(_ vm: isolated some FeatureHandle, of local: LocalMachine, _ sample: BalloonSample) async throws {
        guard vm.local === local, let guest else { return }
        if !guest.hasRequestedStatistics {
            try await local.pollBalloonStatistics()
            self.guest?.hasRequestedStatistics = true
        }
        let wanted = guest.check.balloonTargetMiB(
            for: min(guest.check.testTargetMiB ?? guest.targetMiB, guest.targetMiB, guest.limitedMiB ?? .max))
        if sample.actualMiB != wanted { try await local.setBalloon(toMiB: wanted) }
        // A long inflation releases its memory in parts.
        let (size, assigned) = (max(guest.targetMiB, sample.actualMiB), vm.assignedMiB)
        guard size < assigned, size == guest.targetMiB || assigned - size >= 256, guest.check.canShrink,
            guest.check.hasReached(size, in: sample)
        else { return }
        let definition = vm.stored.machine.definition
        guard await setLimits(vm, of: local, forMiB: size), vm.stored.machine.definition.memoryMiB == definition.memoryMiB else { return }
        try store(vm, size: size, of: definition)
        if let target = self.guest?.targetMiB, target > size { self.guest?.targetMiB = size }
        publish(vm)
    }

    /// Returns whether the process still exists and has the limits. At the maximum, this proves that limits can be set.
    private func setLimits(_ vm: isolated some FeatureHandle, of local: LocalMachine, forMiB size: Int) async -> Bool {
        var failure: (any Error)?
        do { try await Self.applyLimits(vm, forMiB: size, of: vm.stored.machine.definition, to: local.process) } catch { failure = error }
        guard vm.local === local, var guest else { return false }
        if let failure {
            if guest.limitProblem == nil { vm.log("cannot limit the memory of a VM", failure) }
            guest.limitProblem = "the node cannot set memory limits (see the validation test system/dynamic-memory)"
            guest.nextLimitAttempt = vm.clock.now + .seconds(5)
            // After a failure to lower the limits, they are unknown. After a failure to raise them, the guest must stay below the old ones.
            if size < vm.assignedMiB { guest.limitedMiB = nil }
        } else {
            (guest.limitedMiB, guest.limitProblem) = (size, nil)
        }
        self.guest = guest
        return failure == nil
    }

    private func publish(_ vm: isolated some FeatureHandle) {
        guard let guest else { return }
        let claim = MemoryClaim(
            definition: vm.stored.machine.definition, assignedMiB: vm.assignedMiB, demandMiB: guest.check.demandMiB,
            canShrink: guest.check.canShrink && guest.limitProblem == nil)
        vm.tools.memoryManager.publish(claim, fault: status(of: vm)?.fault)
    }
}

/// The interface of ``DynamicMemory`` for the controller, its operations and ``MemoryManager``.
extension FeatureHandle {
    /// The size that the node has committed to the running guest.
    var assignedMiB: Int {
        let definition = stored.machine.definition
        return definition.memoryMiB - (definition.hasDynamicMemory ? stored.balloonMiB ?? 0 : 0)
    }

    var memoryPauseNote: String {
        "\(name) is paused because it exceeds its assigned memory, and \(node) has no more. Migrate the VM, or stop other VMs on \(node)."
    }

    var committedMiB: Int? { features.memory.committedMiB(of: self) }
    var dynamicMemory: DynamicMemoryStatus? { features.memory.status(of: self) }
    var lacksMemory: Bool { features.memory.isPaused }
    func resizeMemory(toMiB size: Int, from assigned: Int) { features.memory.resize(self, toMiB: size, from: assigned) }
    func controlMemory() async { await features.memory.control(self) }
    func prepareMemoryForMigration(capacityMiB: Int) async throws(APIError) -> DynamicMemoryStatus? {
        try await features.memory.prepareMigration(self, capacityMiB: capacityMiB)
    }
}
