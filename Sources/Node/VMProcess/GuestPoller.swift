import ClusterModel
import Foundation
import Logging
import MachineRules
import QEMU
import QMP

/// Caches what a guest reports through its agent and its balloon.
///
/// It has no timer. The controller calls ``pollIfDue(_:)`` while the VM runs and does not migrate, and never waits for the guest.
package actor GuestPoller {
    private static let balloon = LocalMachine.balloon

    private let monitor: QMPClient
    private let process: MachineProcess
    private let logger: Logger
    private let origin = ContinuousClock.now
    private var schedule = GuestPollSchedule()
    private var task: Task<Void, Never>?
    private var isBalloonPolled = false
    private var hotAddCheck = HotAddCheck()
    private var unreportedResources: UnusedResources?
    /// The latest report.
    package private(set) var info: GuestInfo
    /// Whether the VM has enlarged ``VirtioQueues``; nil until it is read after a start or a reset.
    package private(set) var hasEnlargedQueues: Bool?

    init(monitor: QMPClient, process: MachineProcess, logger: Logger) {
        (self.monitor, self.process, self.logger) = (monitor, process, logger)
        info = GuestInfo(startedAt: process.folder.startTime)
    }

    private var now: Duration { ContinuousClock.now - origin }

    /// Replaces the report, after a boot or with that of a migration's source.
    package func replace(with info: GuestInfo) {
        cancel()
        self.info = info
        do { try process.folder.recordStartTime(info.startedAt) } catch {
            logger.warning("failed to record the start time", metadata: ["error": "\(error)"])
        }
    }

    func follow(_ event: QMPEvent) {
        switch event.kind {
        case .stop, .migration: cancel()
        case .resume: hotAddCheck.postpone(until: now + HotAddCheck.gracePeriod)
        case .reset:
            hasEnlargedQueues = nil
            hotAddCheck.postpone(until: now + GuestPollSchedule.bootPeriod)
            replace(with: GuestInfo(startedAt: Date()))
            schedule.guestChanged(at: now)
        default: if event.name == "VSERPORT_CHANGE" { schedule.guestChanged(at: now) }
        }
    }

    /// Cancels the poll in progress, and discards its result.
    func cancel() { task?.cancel() }

    /// Starts a poll in the background if the schedule requires one.
    package func pollIfDue(_ definition: VMDefinition) {
        guard task == nil else { return }
        let checksHotAdd = hotAddCheck.isDue(for: definition.hotAdded, at: now)
        guard checksHotAdd || schedule.isDue(at: now) else { return }
        // A check that fails is repeated after the same interval.
        if checksHotAdd { hotAddCheck.checked(isAllUsed: false, at: now) }
        task = Task {
            do {
                try await pollAgent(definition)
                try await pollBalloon(definition)
                if checksHotAdd { try await checkHotAdd(definition) }
                if hasEnlargedQueues == nil { await readQueues() }
            } catch {
                // The controller reports an unresponsive QEMU.
                logger.debug("failed to poll the guest", metadata: ["error": "\(error)"])
            }
            schedule.polled(at: now, hasAddress: !info.addresses(of: definition).isEmpty)
            task = nil
        }
    }

    /// Updates and returns ``hasEnlargedQueues``. If QEMU does not tell, the last result stays, and QEMU itself rejects a migration.
    @discardableResult
    package func readQueues() async -> Bool {
        do { hasEnlargedQueues = try await monitor.hasEnlargedQueues() } catch {
            logger.info("failed to read the sizes of the virtio queues", metadata: ["error": "\(error)"])
        }
        return hasEnlargedQueues == true
    }

    /// Returns the hot-added resources that the guest ignores, once after each change.
    package func takeUnusedResources() -> UnusedResources? {
        defer { unreportedResources = nil }
        return unreportedResources
    }

    private func checkHotAdd(_ definition: VMDefinition) async throws {
        let guestMiB = try await totalMiB(of: definition, reported: info.memory)
        let unused = try await monitor.unusedResources(of: definition, guestMiB: guestMiB)
        try Task.checkCancellation()
        if unused != info.unusedResources { unreportedResources = unused }
        info.unusedResources = unused
        hotAddCheck.checked(isAllUsed: unused == nil, at: now)
    }

    private func pollAgent(_ definition: VMDefinition) async throws {
        guard try await monitor.isAgentThere else {
            let kept = (info.memory, info.unusedResources)
            info = GuestInfo(startedAt: info.startedAt)
            (info.memory, info.unusedResources) = kept
            return
        }
        let queries = schedule.queries(at: now)
        let responses = await GuestAgent.query(queries.map(\.rawValue), at: process.folder.agentSocket, within: .seconds(5))
        try Task.checkCancellation()
        for (query, response) in zip(queries, responses) {
            guard let response else {
                logger.info("a guest agent query timed out or returned too much", metadata: ["query": "\(query.rawValue)"])
                return schedule.timedOut(query, at: now)
            }
            schedule.responded(to: query)
            query.apply(response, to: &info, adapters: definition.interfaces.map(\.mac))
            info.reportedAt = Date()
        }
    }

    private func pollBalloon(_ definition: VMDefinition) async throws {
        guard process.layout >= .paravirtual else { return }
        guard isBalloonPolled else {
            // The controller of a VM with dynamic memory sets a shorter interval.
            if !definition.hasDynamicMemory { try await monitor.execute(.pollBalloon(Self.balloon, everySeconds: 10)) }
            isBalloonPolled = true
            return
        }
        let memory = try await readMemoryUsage(definition)
        try Task.checkCancellation()
        info.memory = memory
    }

    /// Reads the total memory that the guest would report with an empty balloon.
    package func readTotalMiB(_ definition: VMDefinition) async throws -> Int? {
        try await totalMiB(of: definition, reported: readMemoryUsage(definition))
    }

    private func totalMiB(of definition: VMDefinition, reported: GuestMemoryUsage?) async throws -> Int? {
        guard let reported, definition.hasDynamicMemory else { return reported?.totalMiB }
        let actualMiB = Int(try await monitor.execute(.queryBalloon).actual >> 20)
        return HotAddCheck.guestTotalMiB(of: definition, reportedMiB: reported.totalMiB, actualMiB: actualMiB)
    }

    /// Reads the guest's last memory report from QEMU, which has it before the first poll.
    package func readMemoryUsage(_ definition: VMDefinition) async throws -> GuestMemoryUsage? {
        guard process.layout >= .paravirtual else { return nil }
        let statistics = try await monitor.execute(.balloonStatistics(of: Self.balloon)).stats
        return GuestMemoryUsage(balloonStatistics: statistics, memoryMiB: definition.memoryMiB)
    }
}
