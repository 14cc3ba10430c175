import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MigrationRules
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import QMP
import SwitchoverFrames
import VMProcess

/// Migrates a guest between two QEMU processes on one node (decision 0123). The caller decides in which of them it continues.
package actor LocalTransfer {
    private let source: LocalMachine
    private let target: LocalMachine
    private let transfer: QEMUTransfer
    private let taps: TapSwitchover
    private let flows: FlowForwarder?
    private let importer: FlowImporter
    private let tpm: TPMSwitchover
    private let pausePoint: MigrationPausePoint
    private let logger: Logger
    private let changes = Broadcast()
    private var status = QMPMigrationStatus.notStarted { didSet { changes.signal() } }
    /// When the guest stopped and resumed, in microseconds since 1970.
    private var stoppedAt: Int64?
    private var resumedAt: Int64? { didSet { changes.signal() } }
    private var watchers: [Task<Void, Never>] = []
    private var trackedDisks: [String] = []
    private var isSwitchingOver = false

    /// - Parameters:
    ///   - target: A QEMU that waits for a migration, on the spare taps.
    ///   - filteredAdapters: The adapters that have a firewall.
    package init(
        from source: LocalMachine, to target: LocalMachine, filteredAdapters: [String], streams: MemoryStreams,
        pausePoint: MigrationPausePoint, logger: Logger
    ) throws {
        (self.source, self.target, self.pausePoint, self.logger) = (source, target, pausePoint, logger)
        let timeouts = MigrationTimeouts(memoryBytes: UInt64(source.machine.definition.memoryMiB) << 20)
        transfer = QEMUTransfer(monitor: source.monitor, streams: streams, migration: UUID(), timeouts: timeouts)
        let definition = source.machine.definition
        taps = try TapSwitchover(definition, logger: logger)
        let tables = definition.interfaces.enumerated().map { FlowTable(tap: definition.tap($0).alternate, adapter: $1.name) }
        let importer = FlowImporter(tables, vm: source.machine.name, logger: logger)
        self.importer = importer
        flows = FlowForwarder(definition, filteredAdapters: filteredAdapters, migration: transfer.migration, logger: logger) {
            try await importer.add($0, isLate: $1)
        }
        tpm = TPMSwitchover(vm: source.machine.name, logger: logger)
    }

    deinit { for watcher in watchers { watcher.cancel() } }

    /// Returns when the guest is stopped in the source, and the target is ready to resume it.
    ///
    /// - Parameter progress: Receives the bytes that are done, and the total.
    package func send(
        _ plan: ReplacementPlan, on node: some StorageComponent, networks: HostNetworks, progress: @Sendable (UInt64, UInt64) -> Void
    ) async throws {
        try await prepare(plan, on: node)
        let flush = EarlyFlush(logger: logger) { [source, storage = node.storage] in try await storage.flush(source.machine.neededDisks) }
        if source.liveMigrationObstacle != nil { try await source.pause() }
        try await flows?.copyAll()
        // After an error, a copy after the resume repeats what is missing.
        let forwarding = Task { do { try await flows?.run() } catch { warn("failed to copy firewall connections", error) } }
        defer { forwarding.cancel() }
        try await transfer.start(by: address)
        try await wait(for: .preSwitchover, progress)
        withExtendedLifetime(flush) {}
        await pausePoint.wait(at: "replacement-stopped")
        // The new process would know nothing of these states.
        guard await !source.hasShutDown, await source.breakdown == nil else { throw APIError(.failed, "The guest has stopped running.") }
        try await source.requireSavableDevices()
        try await source.writeMaps()
        await flows?.noteGuestStopped()
        isSwitchingOver = true
        try await transfer.continueSwitchover()
        try await wait(for: .completed, progress)
        if let changes = await flows?.finish() { try await importer.add(changes, isLate: false) }
        async let connected: Void = taps.connect(to: networks, in: target.process, cut: stoppedAt)
        let timeout = APIError(.timeout, "The new QEMU did not load the VM.")
        try await poll(within: transfer.timeouts.command, every: .milliseconds(1), else: timeout) {
            try await target.arrival() == .received
        }
        try await moveTPM(on: node)
        try await connected
    }

    private var address: String { "unix:" + target.process.folder.arrivingSocket(for: .memory) }

    private func prepare(_ plan: ReplacementPlan, on node: some StorageComponent) async throws {
        await source.steerFrames(.firstQueue)
        await tpm.prepare { [target] in await TPMTransfer.prepare(node, target) }
        trackedDisks = try await ChangeTracker(source).trackedDisks()
        for disk in trackedDisks { try await BitmapImage(of: disk, in: target, migration: transfer.migration).expect() }
        let order = MigrationOrder(vm: source.machine.name, destination: node.node, kind: .live, autoConverge: true)
        try await transfer.prepare(order: order, allowedBlackout: .milliseconds(order.maxBlackoutMilliseconds), cacheBytes: nil)
        try await target.monitor.execute(.migrateSetCapabilities(MigrationSetup.capabilities(postCopy: false)))
        for monitor in [source.monitor, target.monitor] {
            try await monitor.execute(.migrateSetCapabilities([.ignoreShared: plan.handsOverMemory]))
            // See `IncomingMachine.listen` for the announcement.
            try await monitor.execute(.migrateSetParameters(QMPMigrationParameters(tlsCredentials: "", announceRounds: 1)))
        }
        try await target.monitor.execute(.migrateIncoming(at: address))
        let (sourceEvents, targetEvents) = (await source.monitor.events(), await target.monitor.events())
        watchers = [
            Task { [weak self] in for await event in sourceEvents { await self?.follow(event) } },
            Task { [weak self] in for await event in targetEvents where event.kind == .resume { await self?.follow(event) } },
        ]
        await pausePoint.wait(at: "replacement-prepared")
        // The recorders need some 50 ms with a running guest to learn which frames it has read.
        if !source.machine.definition.interfaces.isEmpty { try await Task.sleep(for: .milliseconds(100)) }
    }

    private func follow(_ event: QMPEvent) {
        switch event.kind {
        case .stop: stoppedAt = event.microsecondsSince1970
        case .resume: resumedAt = event.microsecondsSince1970
        case .migration(let new): status = new
        default: break
        }
    }

    private func wait(for wanted: QMPMigrationStatus, _ progress: (UInt64, UInt64) -> Void) async throws {
        let began = ContinuousClock.now
        // Auto-converge throttles the guest, so a copy that is slower than 20 MiB/s overall will not end.
        let limit = Duration.seconds(300 + source.machine.definition.memoryMiB / 20)
        var (sent, sentAt) = (UInt64(0), began)
        while await !changes.wait(within: .milliseconds(250), until: { status == wanted || status.isFinal }) {
            try Task.checkCancellation()
            if source.process.hasEnded || target.process.hasEnded { throw APIError(.failed, "A QEMU process has exited.") }
            if let now = await transfer.statistics(), now.transferredBytes != sent {
                (sent, sentAt) = (now.transferredBytes, .now)
                progress(now.totalBytes - min(now.remainingBytes, now.totalBytes), now.totalBytes)
            }
            if .now - sentAt > transfer.timeouts.stalled { throw APIError(.timeout, "The transfer to the new process has stalled.") }
            if .now - began > limit { throw APIError(.timeout, "The guest changes its memory faster than QEMU can copy it.") }
        }
        guard status == wanted else { throw APIError(.failed, await transfer.failureReason(in: source.process.folder)) }
    }

    /// The storage daemon knows the local copy of the state by its path, so this must precede the exchange of the directories.
    private func moveTPM(on node: some StorageComponent) async throws {
        guard target.machine.definition.hasTPM else { return }
        await tpm.compareWithVolume()
        if await tpm.switchToVolume() { return }
        await TPMTransfer.settleTPM(node, target)
        if await target.mayNeed(.settledTPM) { throw APIError(.failed, "The new TPM cannot access its state on the volume.") }
    }

    /// Ends the transfer in the source. The target must have exited.
    package func abort() async throws {
        // After `migrate-continue`, a cancellation can crash QEMU 7.2, and the broken connection ends the transfer anyway.
        if !isSwitchingOver { try await transfer.cancel(isSwitchingOver: false) }
        _ = try await source.memoryTransferOutcome()
    }

    /// Completes the switchover after the guest has resumed: delivers late frames, and moves the dirty bitmaps.
    ///
    /// - Parameter successor: The target in its final directory.
    /// - Returns: How long the guest was paused; nil if it was paused before.
    package func finish(in successor: LocalMachine) async -> Duration? {
        await flows?.noteGuestResumed()
        async let drained: Void = taps.drain(cut: stoppedAt, from: source.process)
        do { try await successor.announce() } catch { warn("QEMU did not announce the guest", error) }
        await tpm.finish()
        do {
            for disk in trackedDisks {
                let image = try await BitmapImage(of: disk, in: source, migration: transfer.migration).export()
                try await BitmapImage(of: disk, in: successor, migration: transfer.migration).receive(image, at: 0, isLast: true)
            }
        } catch { warn("failed to move the dirty bitmaps, the next backup or replication cycle reads the whole disks", error) }
        await drained
        await flows?.close(hasMoved: true)
        guard let stoppedAt, await changes.wait(within: .seconds(1), until: { resumedAt ?? 0 > stoppedAt }), let resumedAt else {
            return nil
        }
        return .microseconds(resumedAt - stoppedAt)
    }

    private func warn(_ message: Logger.Message, _ error: any Error) {
        logger.warning(message, metadata: ["vm": "\(source.machine.name)", "error": "\(error)"])
    }
}
