import ClusterModel
import Executors
import Foundation
import Logging
import MachineRules
import NodeHost
import QEMU
import QMP

/// The balloon of a VM with dynamic memory (decision 0125).
extension LocalMachine {
    static let balloon = devices + "/balloon"

    /// Asks the guest to shrink or grow to a size.
    package nonisolated func setBalloon(toMiB sizeMiB: Int) async throws(QMPError) {
        try await monitor.execute(.balloon(guestBytes: UInt64(clamping: sizeMiB) << 20), within: .seconds(1))
    }

    /// Makes QEMU request the guest's statistics often enough to follow its demand.
    package nonisolated func pollBalloonStatistics() async throws(QMPError) {
        try await monitor.execute(.pollBalloon(Self.balloon, everySeconds: 2), within: .seconds(1))
    }

    /// Measures the guest; nil if its process has exited.
    ///
    /// A QEMU that the kernel throttles may not respond. The sample then has only the kernel's values, and counts as not running.
    /// - Parameter queriesQEMU: False during a memory transfer, whose commands must not be delayed.
    package nonisolated func balloonSample(queriesQEMU: Bool, logger: Logger) async -> BalloonSample? {
        var sample = BalloonSample(
            actualMiB: machine.definition.memoryMiB, residentMiB: 0, peakMiB: 0, availableMiB: nil, statisticsAge: nil, isRunning: false)
        if queriesQEMU {
            do { try await readBalloon(into: &sample) } catch {
                logger.debug("failed to read the balloon", metadata: ["vm": "\(machine.name)", "error": "\(error)"])
            }
        }
        guard let sizes = HostFacts.anonymousMemoryMiB(of: process.processID) else { return nil }
        (sample.residentMiB, sample.peakMiB) = (sizes.resident, sizes.peak)
        return sample
    }

    /// Measures ``BalloonSample/qemuMiB``; nil if that fails or takes more than a second.
    package nonisolated func qemuMemoryMiB(logger: Logger) async -> Int? {
        let processID = process.processID
        do { return try await runBlocking(within: .seconds(1)) { try HostFacts.qemuMemoryMiB(of: processID) } } catch {
            logger.info("failed to measure the memory of QEMU", metadata: ["vm": "\(machine.name)", "error": "\(error)"])
            return nil
        }
    }

    private nonisolated func readBalloon(into sample: inout BalloonSample) async throws(QMPError) {
        let isRunning = try await monitor.execute(.queryStatus, within: .seconds(1)).running
        let actual = try await monitor.execute(.queryBalloon, within: .seconds(1)).actual
        let report = try await monitor.execute(.balloonStatistics(of: Self.balloon), within: .seconds(1))
        (sample.isRunning, sample.actualMiB) = (isRunning, Int(actual >> 20))
        // The Windows driver reports only its free memory.
        let values = ["stat-available-memory", "stat-free-memory"].compactMap { report.stats[$0] }
        guard let available = values.first(where: { $0 != .max }), let time = report.lastUpdate, time > 0 else { return }
        sample.availableMiB = Int(available >> 20)
        sample.statisticsAge = .seconds(max(Date().timeIntervalSince1970 - Double(time), 0))
    }
}
