import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MigrationRules
import QEMU
import QMP
import StreamCompression
import VMProcess

/// The source QEMU's side of a memory transfer: which knobs are turned, and in which order QEMU wants them.
package struct QEMUTransfer: Sendable {
    /// QEMU's default cap is 128 MiB/s (migration.json, `max-bandwidth`). ``stream`` applies the limit instead, after compression.
    private static let noCap: UInt64 = 1 << 40

    package let monitor: QMPClient
    package let streams: MemoryStreams
    package let migration: UUID
    var timeouts: MigrationTimeouts
    /// For commands during the transfer. ``SourceMigration`` gives up earlier unless QEMU is busy.
    private var busyTimeout: Duration { MigrationTimeouts.limit(for: timeouts.stalled) }
    /// Where QEMU sends to, or what it refused of what was set before; nil until the destination is ready.
    var way: Result<String, any Error>?
    /// Whether the relay of this transfer has connected to the destination.
    var hasRelay: Bool { if case .success? = way { true } else { false } }
    /// QEMU is being told to send.
    var isStarting = false
    /// QEMU was told to send the state of the devices; it may not have heard.
    var isToldToSwitchOver = false
    /// Post-copy is being taken up again.
    var isRecovering = false
    /// The relay or the site link that carries the memory; nil within a node.
    package var stream: (any StreamControl)?
    /// By how many the bandwidth was divided last.
    package var sharers = 1
    /// The disks whose dirty bitmaps the destination expects after the switchover.
    var trackedDisks: [String] = []

    package init(monitor: QMPClient, streams: MemoryStreams, migration: UUID, timeouts: MigrationTimeouts = .init(memoryBytes: 0)) {
        self.monitor = monitor
        self.streams = streams
        self.migration = migration
        self.timeouts = timeouts
    }

    /// Sets everything but the way to the destination, so that this need not wait until the destination is ready. May be repeated.
    ///
    /// - Parameter cacheBytes: As of ``PageCompression``.
    package func prepare(order: MigrationOrder, allowedBlackout: Duration, cacheBytes: UInt64?) async throws {
        var capabilities = MigrationSetup.capabilities(postCopy: order.postCopy)
        capabilities[.autoConverge] = order.autoConverge && order.kind == .live
        capabilities[.xbzrle] = cacheBytes != nil
        try await monitor.execute(.migrateSetCapabilities(capabilities))
        try await monitor.execute(
            .migrateSetParameters(
                QMPMigrationParameters(
                    downtimeLimitMilliseconds: UInt64(allowedBlackout.milliseconds),
                    maxBandwidthBytesPerSecond: Self.noCap,
                    maxPostcopyBandwidthBytesPerSecond: order.bandwidthBitsPerSecond.map { max($0 / 8, 1) } ?? 0,
                    cpuThrottleInitialPercent: 20, cpuThrottleIncrementPercent: 10, throttleTriggerThresholdPercent: 100,
                    xbzrleCacheBytes: cacheBytes)))
    }

    /// Connects a relay to the destination.
    ///
    /// - Parameter sender: A relay that was started in advance. It is replaced if the destination has declined multifd.
    /// - Returns: What ``start(by:)`` wants, and the relay for ``stream``.
    package func open(
        _ ready: IncomingReady, for order: MigrationOrder, from folder: MachineFolder, sender: SendingRelay
    ) async throws -> (way: String, relay: SendingRelay) {
        // The relay encrypts the stream. A long-running QEMU can still have credentials from a migration without one.
        try await monitor.execute(.migrateSetParameters(QMPMigrationParameters(tlsCredentials: "")))
        if let channels = ready.multifdChannels { try await MigrationSetup.enableMultifd(channels: channels, in: monitor) }
        let isMultifd = ready.multifdChannels != nil
        let relay = sender.isMultifd == isMultifd ? sender : try await startSender(for: order, from: folder, isMultifd: isMultifd)
        let socket = try await relay.connect(to: ready.address, port: ready.port)
        relay.limit(to: order.bandwidthBitsPerSecond.map { $0 / 8 })
        return ("unix:" + socket, relay)
    }

    func startSender(for order: MigrationOrder, from folder: MachineFolder, isMultifd: Bool) async throws -> SendingRelay {
        try await streams.startSender(
            of: migration, from: folder, to: order.destination.rawValue, isMultifd: isMultifd, allowsCompression: order.allowsCompression)
    }

    /// Connects a relay to the thin disks that the destination exports, and returns the path of its socket.
    package func open(lent ready: IncomingReady, at destination: NodeName, from folder: MachineFolder) async throws -> String {
        try await streams.send(.disks, of: migration, from: folder, to: destination.rawValue, at: ready.address, port: ready.port)
    }

    /// Begins to send.
    package func start(by way: String) async throws { try await monitor.execute(.migrate(to: way), within: timeouts.command) }

    /// Takes this migration's part of a bandwidth.
    ///
    /// - Parameters:
    ///   - cap: Bit/s for all of them together.
    ///   - count: Of the migrations that leave this node now.
    ///   - isBeforeSwitchover: In post-copy, QEMU applies the limit, because only it can exempt the pages that the guest waits for.
    package func keep(to cap: UInt64, among count: Int, isBeforeSwitchover: Bool) async throws {
        let part = max(cap / 8 / UInt64(count), 1)
        if isBeforeSwitchover { stream?.limit(to: part) }
        try await monitor.execute(.migrateSetParameters(QMPMigrationParameters(maxPostcopyBandwidthBytesPerSecond: part)))
    }

    package func allow(blackout: Duration) async throws {
        try await monitor.execute(
            .migrateSetParameters(QMPMigrationParameters(downtimeLimitMilliseconds: UInt64(blackout.milliseconds))), within: busyTimeout)
    }

    /// Half of what the link carries instead of all of it, and in larger steps: QEMU takes one in two to three seconds, and each of them is
    /// another pass over the same memory.
    package func throttleEarlier() async throws {
        try await monitor.execute(
            .migrateSetParameters(
                QMPMigrationParameters(
                    cpuThrottleInitialPercent: 40, cpuThrottleIncrementPercent: 20, throttleTriggerThresholdPercent: 50)),
            within: busyTimeout)
    }

    func startPostCopy() async throws { try await monitor.execute(.migrateStartPostcopy, within: busyTimeout) }

    /// Sends the rest without the bandwidth limit, because the guest is paused.
    package func continueSwitchover() async throws {
        stream?.limit(to: nil)
        try await monitor.execute(.migrateContinue(), within: busyTimeout)
    }

    /// Cancels, and tears down a connection that hangs.
    ///
    /// - Parameter isSwitchingOver: Whether the state of the devices is being sent. QEMU's main loop waits for that, and would carry out a
    ///   cancellation only when it is over. A broken connection makes QEMU take back its disks and resume the guest by itself.
    package func cancel(isSwitchingOver: Bool) async throws {
        if isSwitchingOver { return try await monitor.breakMigrationConnections() }
        do {
            try await monitor.execute(.migrateCancel)
            try await settle(within: .seconds(1))
        } catch is GoesOn {
            try await monitor.breakMigrationConnections()
        } catch let error as QMPError where error.isSilence {
            // Its main loop waits for the connection, and hears only what is out of band.
            try await monitor.breakMigrationConnections()
        }
    }

    /// Ends a switchover that QEMU was told to begin and does not report.
    ///
    /// It may hear of both at once. A cancellation that meets the state of the devices makes QEMU 7.2 resume the guest without its disks,
    /// which ends it (block/io.c, "Assertion `!(bs->open_flags & BDRV_O_INACTIVE)' failed"); a broken connection does not. One that still
    /// waits to be told is cancelled.
    package func breakOffSwitchover() async throws {
        try await monitor.breakMigrationConnections()
        let hasLeft = try await poll(within: .seconds(1), every: .milliseconds(10)) {
            try await monitor.execute(.queryMigrate).status != .preSwitchover
        }
        guard !hasLeft else { return }
        try Task.checkCancellation()
        try await monitor.execute(.migrateCancel)
    }

    /// Post-copy whose link broke: connect again and go on (migration.json, `resume`).
    package func recover(to ready: IncomingReady, for order: MigrationOrder, from folder: MachineFolder) async throws {
        let socket = try await startSender(for: order, from: folder, isMultifd: false).connect(to: ready.address, port: ready.port)
        try await monitor.execute(.resumePostcopy(to: "unix:" + socket))
    }

    /// Waits until memory flows again. A connection that cannot be made leaves QEMU paused, and no event tells (migration.c, `migrate_fd_connect`).
    package func hasRecovered(within deadline: Duration) async throws -> Bool {
        let waiting: [QMPMigrationStatus] = [.postcopyPaused, .postcopyRecoverSetup, .postcopyRecover]
        let isFlowing = try await poll(within: deadline, every: .milliseconds(20)) {
            try await !waiting.contains(monitor.execute(.queryMigrate).status)
        }
        if !isFlowing { try Task.checkCancellation() }
        return isFlowing
    }

    /// nil when QEMU does not answer; its death is reported elsewhere.
    package func statistics() async -> TransferStatistics? {
        guard let reply = try? await monitor.execute(.queryMigrate, within: .seconds(2)), let memory = reply.memory else { return nil }
        let compressed = reply.compression.map { ($0.pages &- $0.overflows) &* memory.pageSizeBytes } ?? 0
        var statistics = TransferStatistics(
            totalBytes: memory.totalBytes, transferredBytes: memory.transferredBytes, remainingBytes: memory.remainingBytes,
            pass: Int(clamping: memory.passes), dirtyBytesPerSecond: memory.dirtyBytesPerSecond,
            throttlePercent: reply.cpuThrottlePercent ?? 0,
            sentBytes: (memory.normalPages &+ memory.zeroPages) &* memory.pageSizeBytes &+ compressed)
        // Pages that could not be compressed count among the bytes as whole ones.
        if let told = reply.compression { statistics.savedBytes = max(told.pages &* memory.pageSizeBytes, told.bytes) - told.bytes }
        statistics.stream = stream.map(\.totals).map { StreamBytes(uncompressed: $0.uncompressedBytes, sent: $0.sentBytes) }
        return statistics
    }

    /// - Parameter folder: The machine's, where a relay says what it met.
    package func failureReason(in folder: MachineFolder) async -> String {
        let reply = try? await monitor.execute(.queryMigrate, within: .seconds(2))
        let reason = reply?.errorText ?? "QEMU reported no reason. Check the QEMU log."
        guard hasRelay, let words = MemoryStreams.words(in: folder) else { return reason }
        return "\(reason) Relay message: \(words)"
    }

    /// Waits until a transfer that was cancelled or failed has ended, so that the guest may be resumed.
    ///
    /// - Returns: How it ended.
    /// - Throws: ``GoesOn`` after that time, or what the monitor says.
    @discardableResult
    package func settle(within limit: Duration? = nil) async throws -> QMPMigrationStatus {
        var (status, nextWake) = (QMPMigrationStatus.notStarted, ContinuousClock.now + .milliseconds(200))
        try await poll(within: limit ?? timeouts.command, every: .milliseconds(5), else: GoesOn(status: status)) {
            status = try await monitor.execute(.queryMigrate, within: timeouts.command).status
            if status == .cancelling, ContinuousClock.now >= nextWake {
                nextWake = .now + .seconds(1)
                try await wakeCancelledTransfer()
            }
            return status.isFinal || status == .notStarted
        }
        return status
    }

    /// If a cancellation arrives just as QEMU pauses for the switchover, its migration thread waits forever with the guest stopped
    /// (migration.c, `migration_maybe_pause`). `migrate-continue` wakes the thread, which then completes the cancellation.
    private func wakeCancelledTransfer() async throws(QMPError) {
        // QEMU rejects the command if the cancellation has completed in the meantime.
        try await monitor.attempt(.migrateContinue(from: .cancelling))
    }

    struct GoesOn: Error, CustomStringConvertible {
        var status: QMPMigrationStatus
        var description: String { "QEMU did not stop the transfer. Its status is \"\(status.name)\"." }
    }
}

/// What both ends of a transfer set alike.
package enum MigrationSetup {
    /// Returns how many of the `wanted` multifd channels this QEMU can use, or nil for a single stream.
    ///
    /// QEMU 7.2 does not always survive the teardown of multifd connections: its migration thread waits for a closed channel, and every
    /// later migration fails with "duplicate yank instance".
    static func multifdChannels(_ wanted: Int?, in monitor: QMPClient) -> Int? {
        guard let wanted, wanted > 1, monitor.greeting.version.major >= 10 else { return nil }
        return min(wanted, 8)
    }

    /// Call this after setting ``capabilities(postCopy:)``, which disables multifd.
    static func enableMultifd(channels: Int, in monitor: QMPClient) async throws {
        try await monitor.execute(.migrateSetCapabilities([.multifd: true]))
        try await monitor.execute(.migrateSetParameters(QMPMigrationParameters(multifdChannels: channels)))
    }

    package static func capabilities(postCopy: Bool) -> [QMPMigrationCapability: Bool] {
        [
            .events: true,
            // The destination acknowledges the whole machine before the source counts as done.
            .returnPath: true,
            .pauseBeforeSwitchover: true,
            .lateBlockActivate: true,
            .multifd: false,
            .ignoreShared: false,
            .postcopyRAM: postCopy,
            .postcopyPreempt: postCopy,
            // QEMU counts bitmaps against the downtime limit, so large disks would prevent the switchover. See `BitmapTransfer`.
            .dirtyBitmaps: false,
        ]
    }
}
