import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MigrationRules
import QEMU
import QMP
import SiteLink
import StreamCompression
import VMMigration
import VMProcess

/// Drives the source's QEMU through a migration whose stream goes to another site.
struct SiteMemoryTransfer: Sendable {
    private let local: LocalMachine
    private let control: SiteMoveControl
    private var transfer: QEMUTransfer
    private let link = StreamLink()
    /// Longer than within a site, because TCP recovers slowly on a long link.
    private let stallLimit: Duration

    init(local: LocalMachine, control: SiteMoveControl, streams: MemoryStreams) {
        let timeouts = MigrationTimeouts(memoryBytes: UInt64(local.machine.definition.memoryMiB) << 20)
        (self.local, self.control, stallLimit) = (local, control, timeouts.stalled * 2)
        transfer = QEMUTransfer(monitor: local.monitor, streams: streams, migration: control.id, timeouts: timeouts)
        transfer.stream = link
        link.limit(to: control.order.bandwidthBitsPerSecond.map { $0 / 8 })
    }

    /// Starts the migration, and relays its stream while `body` runs.
    func sending<Value: Sendable>(
        over channel: SiteChannel, asBlocks: Bool, _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await transfer.prepare(
            order: control.order, allowedBlackout: ConvergenceLadder(order: control.order).allowedBlackout, cacheBytes: nil)
        try await local.monitor.execute(.migrateSetParameters(QMPMigrationParameters(tlsCredentials: "")))
        control.update { ($0.progress.phase, $0.progress.note) = (.transferring, nil) }
        await local.set(.migrating)
        let socket = try await SiteMemoryStream.accept(from: local.process) { try await transfer.start(by: $0) }
        return try await race(body) {
            // The stream also ends after the device state. QEMU then reports whether it was complete.
            do {
                try await SiteMemoryStream.send(from: socket, to: channel, link: link, asBlocks: asBlocks)
            } catch  where control.state.progress.phase == .deviceState {}
            return nil
        }
    }

    /// Returns when QEMU has stopped the guest and waits with active disks.
    func waitForSwitchover() async throws {
        var (ladder, meter) = (ConvergenceLadder(order: control.order), ThroughputMeter())
        let began = ContinuousClock.now
        var (progressAt, nextSample) = (began, began)
        var progressBytes: UInt64 = 0
        let hasStopped = try await poll(within: nil, every: .milliseconds(20)) {
            guard try await status() != .preSwitchover else { return true }
            guard nextSample <= .now, let statistics = await transfer.statistics() else { return false }
            nextSample = .now + .milliseconds(50)
            if statistics.progressBytes > progressBytes { (progressAt, progressBytes) = (.now, statistics.progressBytes) }
            guard progressAt.duration(to: .now) < stallLimit else { throw stalled }
            meter.note(bytes: statistics.transferredBytes, at: began.duration(to: .now))
            report(statistics, bytesPerSecond: meter.bytesPerSecond)
            switch ladder.step(statistics, bytesPerSecond: meter.bytesPerSecond) {
            case .allowBlackout, .updateDowntimeLimit: try await transfer.allow(blackout: ladder.qemuDowntimeLimit)
            case .throttleEarlier: try await transfer.throttleEarlier()
            case .giveUp, .startPostCopy:
                throw APIError(
                    .failed,
                    "\(control.order.vm) changes its memory faster than the link transfers it. Raise --max-downtime, or use --restart."
                )
            case nil: break
            }
            return false
        }
        guard hasStopped else { throw CancellationError() }
        link.limit(to: nil)
        control.update { ($0.progress.phase, $0.stoppedAt, $0.deadline) = (.preSwitchover, .now, .now + SiteMoveRules.finalCycleTimeout) }
        try await local.requireSavableDevices()
    }

    /// Sends the rest. Afterwards QEMU's disks are inactive, and it never resumes the guest automatically.
    func sendDeviceState() async throws {
        control.update { $0.progress.phase = .deviceState }
        try await transfer.continueSwitchover()
        let timeout = stallLimit + .milliseconds(4 * control.order.maxBlackoutMilliseconds)
        try await poll(within: timeout, every: .milliseconds(5), else: stalled) { try await status(within: timeout) == .completed }
        if let statistics = await transfer.statistics() { report(statistics, bytesPerSecond: 0) }
    }

    /// Cancels an incomplete migration, after which QEMU resumes the guest.
    func abort() async throws {
        let phase = control.state.progress.phase
        guard phase != .preparing, !local.process.hasEnded else { return }
        if phase == .deviceState { try await transfer.breakOffSwitchover() } else { try await transfer.cancel(isSwitchingOver: false) }
        try await transfer.settle()
    }

    private var stalled: APIError { APIError(.timeout, "The memory transfer stalled. Check the link between the sites.") }

    private func status(within timeout: Duration? = nil) async throws -> QMPMigrationStatus {
        let info = try await local.monitor.execute(.queryMigrate, within: timeout ?? stallLimit)
        guard info.status == .failed || info.status == .cancelled else { return info.status }
        throw APIError(.failed, "The memory transfer failed: \(info.errorText ?? "check the QEMU logs at both sites").")
    }

    private func report(_ statistics: TransferStatistics, bytesPerSecond: UInt64) {
        control.update {
            let sent = statistics.sentSoFar(in: $0.progress.phase)
            $0.progress = MigrationProgress(
                phase: $0.progress.phase, pass: statistics.pass, totalBytes: statistics.totalBytes,
                transferredBytes: sent.sent, remainingBytes: statistics.remainingBytes, bytesPerSecond: bytesPerSecond,
                dirtyBytesPerSecond: statistics.dirtyBytesPerSecond, throttlePercent: statistics.throttlePercent,
                uncompressedBytes: sent.uncompressed)
        }
    }
}
