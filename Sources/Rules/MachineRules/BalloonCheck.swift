import ClusterModel

/// One measurement of a guest with dynamic memory.
public struct BalloonSample: Hashable, Sendable {
    /// The size that the guest claims to have, from `query-balloon`.
    public var actualMiB: Int
    /// `RssAnon` plus `VmSwap` of the QEMU process. Only this value and the next one are beyond the guest's control.
    public var residentMiB: Int
    /// `VmHWM` of the QEMU process.
    public var peakMiB: Int
    /// The available memory in the guest's last statistics; nil if it has sent none.
    public var availableMiB: Int?
    /// The age of those statistics.
    public var statisticsAge: Duration?
    /// Whether the vCPUs run.
    public var isRunning: Bool
    /// The part of ``residentMiB`` that is not guest memory; nil unless ``BalloonCheck/needsQEMUSize(_:assignedMiB:at:)`` has asked for it.
    public var qemuMiB: Int?

    /// Describes a measurement.
    public init(actualMiB: Int, residentMiB: Int, peakMiB: Int, availableMiB: Int?, statisticsAge: Duration?, isRunning: Bool) {
        (self.actualMiB, self.residentMiB, self.peakMiB) = (actualMiB, residentMiB, peakMiB)
        (self.availableMiB, self.statisticsAge, self.isRunning) = (availableMiB, statisticsAge, isRunning)
    }
}

/// Tests and monitors the balloon of one QEMU process, and estimates the demand of its guest (decision 0125).
///
/// The node calls ``step(_:assignedMiB:targetMiB:at:)`` about twice a second. Times are on a monotonic clock.
public struct BalloonCheck: Sendable {
    /// What the node does after a step.
    public enum Action: Hashable, Sendable {
        /// Propose the report to the configuration log.
        case report(BalloonReport)
        /// Pause the guest. It is repeated while the guest still runs.
        case pause
        /// The guest has enough memory again.
        case resume
        /// Replace the QEMU process of a booting guest with a new one.
        case restart
    }

    /// The limit for old statistics, for a balloon without progress, and for a booting guest that waits for memory.
    public static let timeout = Duration.seconds(30)
    /// How long a guest has to load its driver, and the interval at which a failed balloon is tested again.
    public static let retryInterval = Duration.seconds(300)
    /// How long a guest that exceeds its limits keeps running while the node assigns more memory.
    private static let overrunGrace = Duration.milliseconds(400)
    /// The same if QEMU's own data exceeds them. Only a running guest can inflate its balloon to compensate.
    private static let qemuOverrunGrace = Duration.seconds(5)
    private static let qemuSizeInterval = Duration.seconds(10)
    private static let testMiB = 64

    /// The current definition of the VM.
    public var definition: VMDefinition {
        didSet { if definition.memoryMiB != oldValue.memoryMiB { (startupMiB, measuresStartup) = (nil, false) } }
    }
    /// The result of the checks.
    public private(set) var state: BalloonState
    /// Whether the guest must stay paused for lack of memory.
    public private(set) var isPaused: Bool
    /// Whether the node may lower the assigned size now.
    public private(set) var canShrink = false
    /// The balloon target during a test. It replaces the node's target, but changes neither the assigned size nor the limits.
    public private(set) var testTargetMiB: Int?

    private let acceleration: Acceleration
    private var problem: String?
    private var isRunning = true
    /// Older statistics are those of the previous boot.
    private var resetAt: Duration
    /// The last time at which the guest sent statistics or could not be expected to.
    private var responsiveAt: Duration
    private var hasStatistics: Bool
    private var nextTestAt: Duration
    /// nil unless the guest is booting.
    private var bootEndsAt: Duration?
    private var isColdBoot: Bool
    private var measuresStartup: Bool
    private var startupMiB: Int?
    private var reportedDemandMiB: Int?
    private var overrunDemandMiB: Int?
    private var overrunSince: Duration?
    private var isOverrunByQEMU = false
    /// What QEMU uses beyond the overhead that the limits allow for, for example for the buffers of a backup.
    private var excessMiB = 0
    private var qemuMeasuredAt: Duration?
    /// The last size of the balloon, and since when it has had that size.
    private var position: (actualMiB: Int, since: Duration)?
    /// The lowest sizes during the current inflation.
    private var progress: Progress?

    private struct Progress {
        var actualMiB: Int
        var residentMiB: Int
        var time: Duration
    }

    /// - Parameters:
    ///   - inherited: The status on the source of a migration, or before a restart of the node service; nil for an untested guest.
    ///   - isColdBoot: Whether this QEMU process is about to boot its guest.
    public init(
        of definition: VMDefinition, acceleration: Acceleration, inherited: DynamicMemoryStatus? = nil, isColdBoot: Bool, at now: Duration
    ) {
        (self.definition, self.acceleration) = (definition, acceleration)
        (state, isPaused, problem) = (inherited?.balloon ?? .untested, inherited?.isPaused == true, inherited?.problem)
        (resetAt, responsiveAt, nextTestAt) = (now, now, now)
        hasStatistics = inherited?.balloon == .working
        (self.isColdBoot, measuresStartup) = (isColdBoot, isColdBoot)
        bootEndsAt = isColdBoot ? now + GuestPollSchedule.bootPeriod : nil
    }

    /// The size that the guest and the excess of QEMU need; nil if it is unknown.
    public var demandMiB: Int? {
        let reported: Int? = isRunning ? reportedDemandMiB.map { definition.clampedMemory($0 + excessMiB) } : nil
        return [reported, overrunDemandMiB].compactMap(\.self).max()
    }

    /// The balloon target for a size. The balloon also compensates for the excess of QEMU, unless the guest needs that memory.
    public func balloonTargetMiB(for sizeMiB: Int) -> Int {
        guard sizeMiB < definition.memoryMiB, let reportedDemandMiB else { return sizeMiB }
        return max(sizeMiB - excessMiB, min(sizeMiB, reportedDemandMiB))
    }

    /// Whether the next step needs ``BalloonSample/qemuMiB``. That measurement is slow, so it is taken only if the process is too large.
    public func needsQEMUSize(_ sample: BalloonSample, assignedMiB: Int, at now: Duration) -> Bool {
        if !isPaused, state != .failed, guestExceeds(assignedMiB, in: sample) { return true }
        if let qemuMeasuredAt, now - qemuMeasuredAt < Self.qemuSizeInterval { return false }
        return excessMiB > 0 || limits(at: min(sample.actualMiB, assignedMiB))?.allow(residentMiB: sample.residentMiB) == false
    }

    /// The status for the API.
    public func status(assignedMiB: Int, residentMiB: Int) -> DynamicMemoryStatus {
        DynamicMemoryStatus(
            assignedMiB: assignedMiB, residentMiB: residentMiB, demandMiB: demandMiB, balloon: state, isPaused: isPaused, problem: problem)
    }

    /// Records that the guest was reset. QEMU keeps the previous balloon size and statistics, and the old pages stay resident.
    public mutating func reset(at now: Duration) {
        (state, problem, canShrink, testTargetMiB) = (.untested, nil, false, nil)
        (resetAt, responsiveAt, nextTestAt, hasStatistics) = (now, now, now, false)
        (reportedDemandMiB, position, progress) = (nil, nil, nil)
        (bootEndsAt, isColdBoot) = (now + GuestPollSchedule.bootPeriod, false)
    }

    /// Whether the node can lower the assigned size and the limits to a target that it has sent to the balloon.
    public func hasReached(_ targetMiB: Int, in sample: BalloonSample) -> Bool {
        sample.actualMiB <= targetMiB && limits(at: targetMiB)?.allow(residentMiB: sample.residentMiB) != false
    }

    /// Evaluates a measurement. Afterward, the node sets the balloon to ``testTargetMiB``, or else to its own target.
    ///
    /// - Parameters:
    ///   - assignedMiB: The size that the limits are set for.
    ///   - targetMiB: The node's balloon target. It is below the assigned size while the VM shrinks.
    public mutating func step(_ sample: BalloonSample, assignedMiB: Int, targetMiB: Int, at now: Duration) -> Action? {
        let hasFreshStatistics = readStatistics(sample, at: now)
        canShrink = false
        if let qemuMiB = sample.qemuMiB {
            (excessMiB, qemuMeasuredAt) = (max(qemuMiB - definition.processOverheadMiB(with: acceleration), 0), now)
        }
        if isPaused || limits(at: assignedMiB)?.areExceeded(byResidentMiB: sample.residentMiB) == true {
            (testTargetMiB, progress) = (nil, nil)
            return handleOverrun(sample, assignedMiB: assignedMiB, at: now)
        }
        overrunSince = nil
        if isOverrunByQEMU { (isOverrunByQEMU, overrunDemandMiB) = (false, nil) }
        guard sample.isRunning else {
            progress = nil
            return nil
        }
        if now - responsiveAt > (hasStatistics ? Self.timeout : Self.retryInterval) {
            // A driver that is installed later is tested at once.
            return hasStatistics
                ? fail("the guest has stopped reporting memory statistics", retryAt: now + Self.retryInterval)
                : fail("the guest reports no memory statistics", retryAt: now)
        }
        guard hasFreshStatistics else { return nil }
        guard state == .working else { return test(sample, assignedMiB: assignedMiB, at: now) }

        let isInflated = targetMiB < assignedMiB ? hasReached(targetMiB, in: sample) : sample.actualMiB <= targetMiB
        // A guest is not expected to return memory that it uses.
        if isInflated || targetMiB < demandMiB ?? 0 {
            progress = nil
        } else if isStalled(sample, at: now) {
            return fail("the guest does not return memory", retryAt: now + Self.retryInterval)
        }
        canShrink = true
        return nil
    }

    private func limits(at sizeMiB: Int) -> MemoryLimits? { MemoryLimits(of: definition, assignedMiB: sizeMiB, acceleration: acceleration) }

    /// Whether the process would exceed its limits also without the excess of QEMU.
    private func guestExceeds(_ assignedMiB: Int, in sample: BalloonSample) -> Bool {
        limits(at: assignedMiB)?.areExceeded(byResidentMiB: sample.residentMiB - excessMiB) == true
    }

    /// The part of a process size that belongs to the guest, plus 25%.
    private func guestSize(inProcessMiB sizeMiB: Int, overheadMiB: Int) -> Int { definition.clampedMemory((sizeMiB - overheadMiB) * 5 / 4) }

    /// Updates the demand and the startup size, and returns whether the statistics are current.
    private mutating func readStatistics(_ sample: BalloonSample, at now: Duration) -> Bool {
        isRunning = sample.isRunning
        if !isRunning { responsiveAt = now }
        if position?.actualMiB != sample.actualMiB { position = (sample.actualMiB, now) }
        guard let available = sample.availableMiB, let age = sample.statisticsAge, age <= Self.timeout, now - age > resetAt else {
            return false
        }
        (responsiveAt, hasStatistics) = (max(responsiveAt, now - age), true)
        // Statistics from before the balloon last moved belong to another size.
        if let position, now - age >= position.since {
            reportedDemandMiB = definition.clampedMemory((sample.actualMiB - min(max(available, 0), sample.actualMiB)) * 6 / 5)
        }
        if measuresStartup {
            startupMiB = guestSize(inProcessMiB: sample.peakMiB, overheadMiB: definition.processOverheadMiB(with: .kvm))
            measuresStartup = false
        }
        return true
    }

    private mutating func handleOverrun(_ sample: BalloonSample, assignedMiB: Int, at now: Duration) -> Action? {
        // The previous request was granted, so this is a new overrun.
        if !isPaused, let granted = overrunDemandMiB, granted <= assignedMiB { overrunSince = nil }
        let since = overrunSince ?? now
        if !isPaused { isOverrunByQEMU = !guestExceeds(assignedMiB, in: sample) }
        let overheadMiB = definition.processOverheadMiB(with: acceleration)
        let demand =
            isOverrunByQEMU
            ? definition.clampedMemory(sample.residentMiB - overheadMiB)
            : guestSize(inProcessMiB: sample.residentMiB, overheadMiB: overheadMiB)
        (overrunSince, overrunDemandMiB) = (since, demand)
        let isBooting = bootEndsAt.map { since < $0 } == true
        if isPaused {
            if demand <= assignedMiB {
                (isPaused, overrunSince) = (false, nil)
                return .resume
            }
            if sample.isRunning { return .pause }
            guard isBooting, now - since >= Self.timeout else { return nil }
            bootEndsAt = nil
            return .restart
        }
        // A reboot leaves the old pages resident, which is no fault of the balloon.
        if state != .failed, !isOverrunByQEMU, !isBooting || isColdBoot {
            if isBooting { measuresStartup = true }
            return isBooting
                ? fail("the guest needed more memory to boot than was measured", retryAt: now)
                : fail("the guest has exceeded its assigned memory", retryAt: now + Self.retryInterval)
        }
        guard now - since >= (isOverrunByQEMU ? Self.qemuOverrunGrace : Self.overrunGrace) else { return nil }
        isPaused = true
        return .pause
    }

    /// Inflates the balloon by a small amount that the guest does not use.
    private mutating func test(_ sample: BalloonSample, assignedMiB: Int, at now: Duration) -> Action? {
        guard let target = testTargetMiB else {
            let size = definition.clampedMemory(assignedMiB - min(Self.testMiB, (sample.availableMiB ?? 0) / 2))
            let isAtMinimum = assignedMiB <= definition.clampedMemory(0)
            if now >= nextTestAt, size < assignedMiB || isAtMinimum { (testTargetMiB, progress) = (min(size, assignedMiB), nil) }
            return nil
        }
        guard hasReached(target, in: sample) else {
            return isStalled(sample, at: now) ? fail("the guest does not return memory", retryAt: now + Self.retryInterval) : nil
        }
        (state, problem, testTargetMiB, progress) = (.working, nil, nil, nil)
        (overrunDemandMiB, bootEndsAt) = (nil, nil)
        return .report(.verified(startupMiB: startupMiB))
    }

    /// Whether an inflation has made no progress within the timeout.
    private mutating func isStalled(_ sample: BalloonSample, at now: Duration) -> Bool {
        let best = progress ?? Progress(actualMiB: .max, residentMiB: .max, time: now)
        guard sample.actualMiB < best.actualMiB || sample.residentMiB < best.residentMiB else { return now - best.time > Self.timeout }
        progress = Progress(
            actualMiB: min(sample.actualMiB, best.actualMiB), residentMiB: min(sample.residentMiB, best.residentMiB), time: now)
        return false
    }

    /// Returns a report only for the first of consecutive failures.
    private mutating func fail(_ reason: String, retryAt: Duration) -> Action? {
        if state != .failed || testTargetMiB != nil { nextTestAt = retryAt }
        (testTargetMiB, progress, reportedDemandMiB) = (nil, nil, nil)
        guard state != .failed else { return nil }
        (state, problem) = (.failed, reason)
        return .report(.failed(reason: reason))
    }
}
