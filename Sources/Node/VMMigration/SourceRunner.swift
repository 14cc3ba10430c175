import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MachineRules
import MigrationRules
import NodeContext
import NodeHost
import QEMU
import QMP
import Synchronization
import VMProcess

/// Carries out one migration on its source: facts go into ``SourceMigration``, its effects become calls.
package actor SourceRunner {
    package nonisolated let id: UUID
    package nonisolated let order: MigrationOrder
    package nonisolated let local: LocalMachine
    package let tools: SourceTools
    private(set) var rules: SourceMigration
    private nonisolated let facts = Inbox<SourceFact>()
    /// Atomic, because pausing the guest must not wait for this actor.
    private nonisolated let hasLostQuorum = Atomic(false)
    var transfer: QEMUTransfer
    /// Signaled when QEMU has replied to the command to send.
    private let transferStarts = Broadcast()
    var switchover: Switchover
    /// nil for a VM without a firewall.
    let flows: FlowForwarder?
    private var machine = StayingMachine()
    private var account = MigrationAccount()
    /// The relay that waits for the destination. It is kept while the destination is busy, and exits when it is released.
    private var sender: SendingRelay?
    private var earlyFlush: EarlyFlush?
    private var lastStatistics = ContinuousClock.now
    private var bitmaps: BitmapTransfer { BitmapTransfer(local: local, migration: id, logger: tools.logger) }

    package init(id: UUID, order: MigrationOrder, epoch: UInt64, local: LocalMachine, tools: SourceTools) {
        self.id = id
        self.order = order
        self.local = local
        self.tools = tools
        let definition = local.machine.definition
        let rules = SourceMigration(
            order: order, source: tools.node, epoch: epoch, hasThinDisks: definition.hasThinDisks,
            memoryBytes: UInt64(definition.memoryMiB) << 20)
        self.rules = rules
        transfer = QEMUTransfer(monitor: local.monitor, streams: tools.streams, migration: id, timeouts: rules.timeouts)
        flows = FlowForwarder(definition, filteredAdapters: tools.filteredAdapters, migration: id, peer: tools.peer, logger: tools.logger)
        switchover = Switchover(frames: FrameForwarder(local: local, migration: id, peer: tools.peer, logger: tools.logger))
    }

    package nonisolated func tell(_ fact: SourceFact) { facts.put(fact) }

    /// Cancels the migration, and names the loss of quorum as the cause in its record.
    package nonisolated func cancelForLostQuorum() {
        hasLostQuorum.store(true, ordering: .sequentiallyConsistent)
        tell(.cancelAsked)
    }

    package var canBeCancelled: Bool { rules.canBeCancelled }
    package var isCancelled: Bool { rules.isCancelled }
    var timeouts: MigrationTimeouts { rules.timeouts }
    package var keptUnder: UInt64? { machine.keptUnder }
    package var record: MigrationRecord? { account.record }

    // MARK: What others see

    package var status: MigrationStatus { account.status(id, rules) }
    package func follow() -> AsyncThrowingStream<MigrationStatus, any Error> { account.follow(from: status) }
    func publish(_ note: String? = nil) {
        if let note { account.note = note }
        account.tell(status)
    }

    // MARK: The loop

    /// Returns when the migration has ended and its record is made.
    ///
    /// - Returns: nil when the service stops first. Nothing is claimed then: QEMU and the destination may finish it, and the next service finds
    ///   out and tells.
    package func run() async -> SourceEnding? {
        (machine.before, machine.note) = await (local.state, local.note)
        let events = await local.monitor.events()
        let ending = await withTaskGroup(of: Void.self, returning: SourceEnding?.self) { group in
            group.addTask { await self.pump(events) }
            group.addTask { await self.watchProcess() }
            group.addTask { await self.look() }
            group.addTask { await self.watchProgress() }
            group.addTask { await self.forwardFlows() }
            for await fact in facts {
                let effects = rules.handle(fact, at: account.elapsed)
                transfer.timeouts = rules.timeouts
                switchover.record(rules.phase)
                // Before the effects, which may stop the guest.
                await updateRecording()
                // Each update costs CPU time on this node and in every client. The ticks report a phase of the pause that lasts.
                if fact == .tick || !rules.phase.isPartOfPause { publish() }
                if rules.phase == .preSwitchover { tools.departures?.noteSent(id) }
                if effects.isEmpty { continue }
                tools.logger.debug("migration", metadata: ["id": "\(id)", "fact": "\(fact)", "effects": "\(effects)"])
                if case .finish(let ending)? = effects.last {
                    // The last effects run before the group ends, so that they are not canceled halfway.
                    await perform(Array(effects.dropLast()))
                    group.cancelAll()
                    return Task.isCancelled && !ending.isKnownAnyway ? nil : ending
                }
                group.addTask { await self.perform(effects) }
            }
            return nil
        }
        sender = nil
        earlyFlush = nil
        guard let ending else {
            await switchover.frames.close(hasMoved: false)
            await flows?.close(hasMoved: false)
            account.end()
            return nil
        }
        await conclude(ending)
        return ending
    }

    /// Records frames only while the switchover is near, and from the guest's stop on.
    private func updateRecording() async {
        guard ![.completed, .failed, .cancelled].contains(rules.phase) else { return }
        let isWanted = rules.isSwitchoverNear || switchover.cut != nil
        guard isWanted != switchover.isRecording else { return }
        switchover.isRecording = isWanted
        let isGuestRunning = machine.before == .running && switchover.cut == nil
        earlyFlush = isWanted && isGuestRunning ? EarlyFlush(logger: tools.logger, flush: tools.flushVolumes) : nil
        if isWanted { await switchover.frames.startRecording() } else { await switchover.frames.stopRecording() }
    }

    /// Reports once a second whether a step that moves no memory is still being worked on.
    private func watchProgress() async {
        var activity = ProcessActivity(of: local.process.processID)
        for await _ in ticks(every: .seconds(1), isExact: true) {
            let isBusy = activity.hasWorked()
            switch rules.phase {
            case .preparing:
                if (try? await tools.peer.ownMachine(order.vm))?.state == .incoming { tell(.working) }
            case .transferring:
                // A running guest always uses CPU time. QEMU is working on the dirty log only if that also blocks its monitor.
                if isBusy, ContinuousClock.now - lastStatistics > .seconds(1) { tell(.working) }
            case .preSwitchover, .deviceState: if isBusy { tell(.working) }
            default: break
            }
        }
    }

    private func forwardFlows() async {
        do { try await flows?.run() } catch {
            if !Task.isCancelled { tell(.destinationFailed("The connections of the VM's firewall could not be transferred: \(error)")) }
        }
    }

    private func pump(_ events: AsyncStream<QMPEvent>) async {
        for await event in events {
            switch event.kind {
            case .stop:
                switchover.cut = event.microsecondsSince1970
                earlyFlush = nil
                await flows?.noteGuestStopped()
                // QEMU reads the command while it flushes the disks.
                if order.kind == .live { await local.monitor.stage(.migrateContinue()) }
            case .migration(let status):
                switch status {
                case .preSwitchover: tell(.reachedPreSwitchover)
                case .device: tell(.deviceStateBegun)
                case .postcopyActive:
                    // With post-copy `device` is skipped: the state of the devices has been sent when this comes.
                    tell(.deviceStateBegun)
                    tell(.postCopyActive)
                case .postcopyPaused: tell(.postCopyPaused)
                case .completed: tell(.transferCompleted)
                case .cancelled: tell(.transferCancelled)
                case .failed: tell(.transferFailed(await transfer.failureReason(in: local.process.folder)))
                default: break
                }
            case .shutdown(_, byGuest: true): tell(.guestShutDown)
            case .guestPanicked(action: "pause"): tell(.guestCrashed(.guestPanicked))
            case .watchdog(action: "pause"): tell(.guestCrashed(.watchdog))
            default: break
            }
        }
    }

    private func watchProcess() async {
        while !Task.isCancelled {
            if await local.process.hasEnded(within: .seconds(1)) {
                tell(.sourceDied("The QEMU process of \(order.vm) on \(tools.node) exited: \(local.process.lastWords())"))
                return
            }
        }
    }

    /// Looks at the transfer every 50 ms while something moves, and lets time pass for the rules.
    private func look() async {
        for await _ in ticks(every: .milliseconds(50), startsNow: true) {
            if rules.phase == .transferring || rules.phase == .postCopy, let statistics = await transfer.statistics() {
                lastStatistics = .now
                // Under a low limit, QEMU waits for seconds until the relay has sent its queue.
                if order.bandwidthBitsPerSecond != nil, statistics.stream != rules.statistics?.stream { tell(.working) }
                tell(.statistics(statistics))
                await shareBandwidth()
            }
            tell(.tick)
        }
    }

    private func shareBandwidth() async {
        let count = tools.departures?.sharers ?? 1
        guard let cap = order.bandwidthBitsPerSecond, count > 0, count != transfer.sharers else { return }
        do {
            try await transfer.keep(to: cap, among: count, isBeforeSwitchover: !transfer.isToldToSwitchOver)
            transfer.sharers = count
        } catch {
            tools.logger.info("failed to apply the shared bandwidth limit", metadata: ["id": "\(id)", "reason": "\(error)"])
        }
    }

    // MARK: Effects

    private func perform(_ effects: [SourceEffect]) async {
        for effect in effects { await perform(effect) }
    }

    private func perform(_ effect: SourceEffect) async {
        switch effect {
        case .prepareBothEnds(let blackout): await prepareBothEnds(allowedBlackout: blackout)
        case .waitForDestination:
            publish("Waiting: \(order.destination) has reached its limit of concurrent incoming migrations.")
            await pause(for: .milliseconds(100))
            tell(.admitted)
        case .stopGuest:
            await local.set(.migrating)
            await attempt {
                try await self.leaveLastTransfer()
                try await self.local.monitor.execute(.stop, within: self.timeouts.stalled)
            }
        case .writeMaps: await writeMaps()
        case .borrowDisks(let epoch): await untilSucceeded(after: epoch) { await self.borrowDisks(epoch) }
        case .startTransfer: await startTransfer()
        case .allowBlackout(let blackout):
            account.note =
                "Copying the memory that changed during the last pass. The downtime limit is now \(Int(blackout.milliseconds)) ms."
            await perform(.updateDowntimeLimit)
        case .updateDowntimeLimit: await attempt { try await self.transfer.allow(blackout: self.rules.ladder.qemuDowntimeLimit) }
        case .throttleEarlier:
            account.note = "The guest changes memory faster than the link can transfer it. Throttling its vCPUs."
            await attempt { try await self.transfer.throttleEarlier() }
        case .startPostCopy:
            account.note = "Throttling was not enough. The VM switches over now and fetches its remaining memory afterward (post-copy)."
            await attempt { try await self.transfer.startPostCopy() }
        case .continueSwitchover:
            await tools.pausePoint.wait(at: "pre-switchover")
            do { try await local.requireSavableDevices() } catch { return tell(.switchoverRejected("\(error)")) }
            guard rules.maySwitchOver else { return }
            transfer.isToldToSwitchOver = true
            await attempt { try await self.transfer.continueSwitchover() }
        case .confirmReceived: await confirmReceived()
        case .commitOwnership(let epoch): await commitOwnership(epoch)
        case .resumeDestination(let epoch): await resumeDestination(epoch)
        case .recoverPostCopy: await recoverPostCopy()
        case .cancelTransfer:
            do {
                // A cancellation that overtakes the order to send would be without effect.
                guard await transferStarts.wait(within: nil, until: { !transfer.isStarting }) else { throw CancellationError() }
                if rules.phase == .preSwitchover, transfer.isToldToSwitchOver {
                    try await transfer.breakOffSwitchover()
                } else {
                    try await transfer.cancel(isSwitchingOver: rules.phase == .deviceState)
                }
                // QEMU tells the end once, and events can be lost.
                switch try await transfer.settle() {
                case .completed: tell(.transferCompleted)
                default: tell(.transferCancelled)
                }
            } catch {
                tell(.transferFailed("Failed to cancel the transfer: \(error)"))
            }
        case .discardDestination: await discardDestination()
        case .keepMachine(let epoch):
            machine.keptUnder = epoch
            await keepMachine()
        case .endSource: break  // The owner of this runner ends QEMU when the last frames were forwarded.
        case .finish: break
        }
    }

    /// A command QEMU refuses ends the transfer as a failure of it.
    private func attempt(_ command: () async throws -> Void) async {
        do { try await command() } catch is CancellationError {
        } catch { tell(.transferFailed("\(error)")) }
    }

    private func prepareBothEnds(allowedBlackout: Duration) async {
        await tools.pausePoint.wait(at: "preparing")
        // It may have ended meanwhile; the destination has been told so.
        guard rules.phase == .preparing else { return }
        do {
            try await tools.growDisks()
            let trackedDisks = await bitmaps.trackedDisks()
            let speed = await tools.departures?.linkSpeed(to: tools.peer, usedBytes: local.touchedBytes)
            let compression = PageCompression(of: order, memoryBytes: local.touchedBytes, measuredBytesPerSecond: speed)
            let channels = compression.allowsMultifd ? MigrationSetup.multifdChannels(tools.streams.connections, in: local.monitor) : nil
            // These take no time, because the destination builds the machine meanwhile.
            async let isReached: Void = reachDestination()
            async let relay = startSender(isMultifd: channels != nil)
            async let setup = setUpTransfer(allowedBlackout: allowedBlackout, compression: compression)
            // A VM migrates only after its live restore, but this copy names the backup until the next reconciliation.
            var machine = local.machine
            machine.origin = nil
            var offer = IncomingOffer(
                migration: id, machine: machine, source: tools.node, epoch: rules.epoch, acceleration: tools.acceleration,
                qemuVersion: tools.qemuVersion, postCopy: order.postCopy, layout: local.process.layout.rawValue,
                guest: await local.guestInfo, trackedDisks: trackedDisks, multifdChannels: channels,
                concurrency: tools.departures?.capacity, generationID: local.process.generationID, guestRequests: tools.guestRequests)
            offer.dynamicMemory = tools.dynamicMemory
            let ready = try await tools.peerWithLongTimeout.prepareIncoming(offer)
            try await isReached
            try await flows?.copyAll()
            transfer.trackedDisks = ready.trackedDisks ?? []
            // The setup resets the capabilities, so it must finish before multifd is enabled.
            let prepared = await setup
            let opened = try await transfer.open(ready, for: order, from: local.process.folder, sender: relay)
            sender = nil
            transfer.stream = opened.relay
            transfer.way = prepared.map { opened.way }
            tell(.destinationReady)
        } catch is CancellationError {
        } catch let error as APIError {
            tell(error.code == .busy ? .destinationBusy : .destinationFailed(error.message))
        } catch {
            tell(.destinationFailed("\(error)"))
        }
    }

    private func startSender(isMultifd: Bool) async throws -> SendingRelay {
        if let sender { return sender }
        let started = try await transfer.startSender(for: order, from: local.process.folder, isMultifd: isMultifd)
        sender = started
        return started
    }

    /// QEMU can neither be told how long to try to connect, nor cancelled while it does: that the migration network joins the nodes must be
    /// certain before.
    private func reachDestination() async throws { try await LinkTest.reach(tools.peer) }

    /// What QEMU here refuses is told when the transfer is to begin: until then it is no transfer that could fail.
    private func setUpTransfer(allowedBlackout: Duration, compression: PageCompression) async -> Result<Void, any Error> {
        do {
            // Somebody who asks for a plan may just be measuring; then it is moved as most are.
            let dirty = compression.needsDirtyRate ? try? await local.dirtyBytesPerSecond() : nil
            let cacheBytes = compression.cacheBytes(dirtyBytesPerSecond: dirty)
            if let dirty, cacheBytes != nil {
                publish("The guest changes \(dirty >> 20) MiB/s, which is high for this link. Sending only the changed parts of each page.")
            }
            return .success(try await transfer.prepare(order: order, allowedBlackout: allowedBlackout, cacheBytes: cacheBytes))
        } catch { return .failure(error) }
    }

    private func startTransfer() async {
        // It may have been cancelled before this came to its turn.
        guard rules.maySend else { return }
        transfer.isStarting = true
        defer {
            transfer.isStarting = false
            transferStarts.signal()
        }
        guard let way = transfer.way else { return tell(.transferFailed("The destination did not provide an address.")) }
        await local.set(.migrating)
        await attempt {
            let way = try way.get()
            try await self.leaveLastTransfer()
            try await self.transfer.start(by: way)
        }
    }

    /// QEMU before 8.1 keeps a guest that stood still in the state in which a migration failed, and sends nothing from there ("paused due to previous
    /// migration"). Only a guest that goes on leaves it: for an instant, in which a disk that refused refuses again.
    private func leaveLastTransfer() async throws {
        guard try await local.monitor.execute(.queryStatus).status == .postMigrate else { return }
        guard await tools.mayRun() else { throw APIError(.refused, "\(order.vm) is not allowed to resume on \(tools.node) now.") }
        try await local.monitor.execute(.cont)
        try await local.monitor.execute(.stop)
    }

    private func commitOwnership(_ epoch: UInt64) async {
        await tools.pausePoint.wait(at: "committing")
        let successor = OwnershipRecord(vmID: local.machine.definition.id, owner: order.destination, epoch: epoch)
        let write = await Requester.$reason.withValue(order.reason) {
            await tools.ownership.commitSwitchover(of: local.machine, to: successor)
        }
        switch write {
        case .written: tell(.ownershipWritten)
        case .notWritten(let reason): tell(.ownershipNotWritten(reason))
        case .unknown(let reason):
            account.note =
                "The result of the ownership change is unknown (\(reason)). Requesting that \(order.destination) take over the VM."
            tell(.ownershipUnknown)
        }
    }

    private func keepMachine() async {
        do {
            try await transfer.settle()
            // What is left of it the node's supervisor ends.
            if await local.hasShutDown { return await local.set(.stopped) }
            if let why = await local.breakdown { return await local.set(.crashed, note: why.sentence(of: order.vm)) }
            // Without quorum it stays paused, and goes on with the others of this node.
            if machine.before != .running {
                // One that waits for its disk the node's supervisor lets try again.
                await local.set(machine.before == .ioError ? .ioError : .paused, note: machine.note)
            } else if await tools.mayRun() {
                try await local.run()
            } else {
                machine.standstill = "\(tools.node) has no quorum."
                try await local.pause()
            }
        } catch {
            machine.standstill = "\(error)"
            if let silence = error as? QMPError, silence.isSilence {
                await local.noteSilenceAfterTransfer(silence)
            } else {
                await local.set(.paused, note: "The VM could not be resumed after a failed migration: \(error)")
            }
            tools.logger.error("failed to resume the VM", metadata: ["vm": "\(order.vm)", "error": "\(error)"])
        }
    }

    /// After a machine has moved, frames keep arriving at its old port until the switches have learned the new one.
    package func forwardLateFrames() async {
        await switchover.frames.close(hasMoved: record?.outcome == .completed)
    }

    // MARK: The record

    private func logTimeline() {
        guard let cut = switchover.cut else { return }
        let phases = switchover.timeline.sorted { $0.value < $1.value }.map { "\($0.key) +\($0.value) ms" }.joined(separator: ", ")
        tools.logger.info("switchover timeline", metadata: ["id": "\(id)", "stoppedAt": "\(cut)", "phases": "\(phases)"])
    }

    private func conclude(_ ending: SourceEnding) async {
        var visibleGap: Duration?
        if case .moved = ending {
            logTimeline()
            await switchover.frames.awaitDelivery(cut: switchover.cut)
            visibleGap = await switchover.visibleGap
            await bitmaps.send(transfer.trackedDisks, to: tools.peer)
            await flows?.close(hasMoved: true)
        } else {
            await flows?.close(hasMoved: false)
        }
        if transfer.hasRelay {
            let words = MemoryStreams.words(in: local.process.folder) ?? "nothing yet"
            tools.logger.info("memory stream", metadata: ["id": "\(id)", "relay": "\(words)"])
            // It may wait for a QEMU that never came to send.
            if case .kept = ending { await MemoryStreams.end(in: local.process.folder) }
        }
        let last = await transfer.statistics() ?? rules.statistics
        let made = EndingReport(
            ending: ending, order: order, source: tools.node, before: machine.before, standstill: machine.standstill,
            hasShutDown: await local.hasShutDown, hasCrashed: await local.breakdown != nil)
        account.hasLostQuorum = hasLostQuorum.load(ordering: .sequentiallyConsistent)
        account.close(
            id, rules, made, last: last, blackout: switchover.blackout, visibleGap: visibleGap,
            forwardedFrames: await switchover.frames.delivered)
        publish()
        account.end()
    }
}

extension MigrationPhase {
    fileprivate var isPartOfPause: Bool { [.preSwitchover, .deviceState, .committing, .resuming].contains(self) }
}
