import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import MigrationRules
import NodeContext
import QEMU
import SwitchoverFrames
import VMMigration
import VMProcess

/// Reconciliation: gathering the facts for the rules.
extension VMController {
    /// How a note begins that is gone with its cause.
    private static let ownerUnknown = "Cannot determine the owner of the VM: "
    /// How often a machine is looked at that is off, and is to be.
    static let restInterval = Duration.seconds(10)

    /// Whether this epoch's first look has found no dispute.
    var isSettled: Bool { quorum.settledIn != nil && quorum.settledIn == gate.openEpoch }
    private var isUnderWay: Bool { stored.incoming != nil || stored.outgoing != nil }

    /// Performs one round of reconciliation, unless an operation or a migration is in progress.
    func reconcile() async {
        if isMovingBetweenSites, siteMove.stage != .copyingDisks { return await growDisksDuringSiteMove() }
        if departure != nil { return await growDisksWhileQueued() }
        guard !stored.machine.isIncomplete else { return }
        if local == nil { await makeWayForRestart() }
        await ifFree(for: .reconcile) { await reconcileLocked() }
    }

    private func reconcileLocked() async {
        await ProcessReplacement.recover(self)
        await adopt()
        // A wait for dependencies can end without a start, and an adopted QEMU can exit before this service has connected to it.
        if !awaitsDependencies, !isLaunching { features.passthrough.release(self) }
        if await forgetIfHandedOver() { return }
        await followDesiredState()
        LiveRestore.keepShowingOrigin(self)
        var action = triage(.pending)
        let entry = local == nil ? nil : await logEntry
        let isPaused = (entry?.isPaused == true || lacksMemory) && entry?.savedState == nil
        if action == .observe { action = triage(await observeQEMU(), isPaused: isPaused) }
        switch action {
        case .observe, .wait: return
        // A QEMU that does not answer is asked again in the next round, and counts as running until then.
        case .refreshState: if let local { try? await settleState(local) }
        case .checkDrain: await endRest()
        case .sleep: since.nextRound = clock.now + Self.restInterval
        case .care: if let local { await care(for: local, in: isPaused ? .paused : .running) }
        case .decide(let qemu):
            let mayStart = gate.mayStart
            rest.recordProblem = nil
            guard let life = await life(qemu), await settle(life) else { return await failStartWithoutRecord() }
            guard mayStart || !life.next.setsGoing else { return }
            if local == nil, stored.awaitsNode == true { await endRest() } else { await carryOut(life) }
        }
    }

    private func triage(_ qemu: ReconcileTriage.Observation, isPaused: Bool = false) -> ReconcileTriage.Action {
        var triage = ReconcileTriage()
        triage.qemu = qemu
        triage.isPaused = isPaused
        triage.mayStart = gate.mayStart
        triage.isEpochOpen = gate.openEpoch != nil
        triage.isSettled = isSettled
        triage.hasRecord = record != nil
        triage.hasEpoch = stored.epoch != nil
        triage.isArriving = stored.incoming != nil
        triage.isLeaving = stored.outgoing != nil
        triage.isStoppedForDrain = local == nil && stored.awaitsNode == true
        triage.shouldRun = stored.shouldRun
        return triage.next
    }

    /// Asks QEMU for its condition, and cleans up after one that has exited.
    private func observeQEMU() async -> ReconcileTriage.Observation {
        if await isSilent() { return .unreachable }
        guard let local else { return .absent }
        shortenConsole(of: local)
        if local.process.hasEnded {
            rest.note = await clearAway(local)
            self.local = nil
            if await local.hasShutDown { return .exited(afterShutdown: true) }
            // A client that read "stopped" before the next step would start the VM.
            if stored.shouldRun { rest.state = .starting }
            return .exited(afterShutdown: false)
        }
        guard let condition = await condition(of: local) else { return .unanswered }
        if condition == .received, isExpectedSoon { return .awaitingSource }
        if condition == .running, since.refusedDisk != nil {
            since.refusedDisk = nil
            await local.set(.running)
        }
        return .reported(condition)
    }

    /// - Returns: nil when its monitor does not answer, which says nothing about the machine.
    private func condition(of local: LocalMachine) async -> QEMUCondition? {
        do { return try await stored.incoming != nil ? local.arrivingCondition() : local.condition() } catch {
            if await local.isHeldByTransfer { await free(local) } else { await local.set(.unknown, note: silence(of: local.process)) }
            return nil
        }
    }

    /// Ends the connection that a silent QEMU waits for.
    private func free(_ local: LocalMachine) async {
        do { try await local.monitor.breakMigrationConnections() } catch { log("failed to stop an aborted migration in QEMU", error) }
    }

    /// Whether a QEMU is there that does not answer, or was killed and is not gone yet.
    private func isSilent() async -> Bool {
        if let local { return await local.isEnding && !local.process.hasEnded }
        let process = unreachableProcess
        if let process {
            rest.note = silence(of: process)
            rest.state = .unknown
        } else if rest.state == .unknown {
            rest.note = nil
            rest.state = .stopped
        }
        rest.silentProcess = process?.processID
        return process != nil
    }

    /// A machine that has just arrived is left to its source, which orders it to run and brings the frames it missed. Only when nothing is
    /// heard the record on the disk is asked.
    private var isExpectedSoon: Bool {
        let arrived = since.arrived ?? clock.now
        since.arrived = arrived
        return clock.now - arrived < .seconds(2)
    }

    // MARK: What is known of it

    /// - Returns: nil when it is not known who may run it, or somebody else has begun to do something to the machine.
    private func life(_ found: QEMUCondition?) async -> MachineLife? {
        let machine = stored.machine
        var qemu = found
        var disk: OwnershipRecord?
        var isReadable = true
        do {
            // The log is looked at afterwards, so it is not older. At the first look the disk may know of something that the log does not.
            let isFirst = !isSettled && !isUnderWay
            let isKnown = await isKnownToRest
            let known = record
            let read = try await yielding { () async throws -> OwnershipRecord? in
                if isKnown { return known }
                return try await isFirst ? registry.findRecord(of: machine) : registry.read(machine)
            }
            guard let read else { return nil }
            disk = read
            if !isFirst { record = read }
        } catch {
            rest.recordProblem = "\(error)"
            guard !isSettled, !isUnderWay else {
                rest.note = Self.ownerUnknown + "\(error)"
                return nil
            }
            isReadable = false
        }
        if qemu == .receiving, record?.owner == node, let local {
            // Ownership is committed only once all of the machine is here, so what QEMU said before the record was read may be old: by it a
            // whole machine would be thrown away as half of one. The next look decides.
            guard let now = try? await local.arrivingCondition(), now == .receiving else { return nil }
            qemu = now
        }
        let isRestarting = await restartsAfterShutdown
        let state = await registry.state
        guard let log = logFacts(state) else { return nil }
        var life = MachineLife(
            log: log, record: isReadable ? recordFacts(disk, state) : .unreadable, qemu: qemu, epoch: stored.incoming?.epoch ?? stored.epoch
        )
        life.isArriving = stored.incoming != nil
        life.isLeaving = stored.outgoing != nil
        life.isFirstLook = !isSettled
        life.shouldRun = stored.shouldRun
        life.isRestarting = isRestarting
        life.lacksMemory = lacksMemory
        life.crashPolicy = machine.definition.onCrash
        return life
    }

    /// Whether the machine is off, and the log still says what was read in this epoch: then it need not be read again to be started. The log is asked
    /// once more before it runs.
    private var isKnownToRest: Bool {
        get async {
            guard local == nil, isSettled, !isUnderWay, let record, record.owner == node, let state = await registry.state,
                let inLog = state.machines[name]
            else { return false }
            return inLog.owner == registry.nodeID && inLog.epoch == record.epoch && state.rival(of: name) == nil
        }
    }

    /// What the log says about the VM; nil if the log is unavailable.
    func logFacts(_ state: ClusterState?) -> MachineLife.Log? {
        guard let state, let id = registry.nodeID else { return nil }
        let peer = stored.incoming?.source ?? (stored.outgoing == nil ? nil : stored.destination)
        return MachineLife.Log(
            machine: state.machines[name].flatMap { $0.machine.definition.id == stored.machine.definition.id ? $0 : nil }, node: id,
            peer: peer.flatMap { state.node(named: $0)?.id },
            rivalry: state.rival(of: name).map { "\(CommandRejection.sharesRoom(name, with: $0))" })
    }

    private func recordFacts(_ record: OwnershipRecord?, _ state: ClusterState?) -> MachineLife.Record {
        guard let record else { return .empty }
        if record.owner == node { return .here(epoch: record.epoch) }
        // The owner was evicted.
        guard let owner = state?.node(named: record.owner) else { return .unreadable }
        return .elsewhere(epoch: record.epoch, isHarmless: owner.presence.isHarmless)
    }

    /// The first look in an epoch brings the machine and the configuration together.
    ///
    /// - Returns: Whether that is so. What is in dispute is told, and looked at again within a second.
    private func settle(_ life: MachineLife) async -> Bool {
        if let dispute = life.dispute {
            // An unreadable record is a failure of a pending start, which has its own events.
            if quorum.dispute == nil, life.record != .unreadable || life.log.machine?.pendingStart == nil {
                recordEvent(name, "The ownership information of \(name) is inconsistent. \(dispute)", problem: dispute)
            }
            if rest.note != dispute {
                logger.warning(
                    "the configuration log and the ownership record disagree",
                    metadata: ["vm": "\(name)", "step": "\(life.next)", "because": "\(dispute)"])
            }
            (quorum.dispute, quorum.settledIn, rest.note) = (dispute, nil, dispute)
            await carryOut(life)
            return false
        }
        if !isSettled {
            let epoch = gate.openEpoch
            if !isUnderWay, life.isOurs {
                do {
                    // Reading writes the record forward where that is behind.
                    let machine = stored.machine
                    guard let read = try await yielding({ () async throws in try await registry.read(machine) }) else { return false }
                    record = read
                } catch {
                    (rest.note, rest.recordProblem) = (Self.ownerUnknown + "\(error)", "\(error)")
                    return false
                }
            }
            if let dispute = quorum.dispute, rest.note == dispute { rest.note = nil }
            (quorum.dispute, quorum.settledIn) = (nil, epoch)
        }
        // No other node had it since, whatever its epoch is by now.
        if local != nil, stored.incoming == nil, !life.isOutdated { ranOn(under: record) }
        return true
    }

    // MARK: While it runs

    private func care(for local: LocalMachine, in state: VMRunState) async {
        if let note = rest.note, note.hasPrefix(Self.ownerUnknown) || note == Self.withoutQuorum { rest.note = nil }
        if await local.state != state, await local.state != .ioError { await local.set(state) }
        await watchPostCopy(local)
        await TPMTransfer.settleTPM(self, local)
        if queue.lock.copy == nil, !isMigrating { await DeviceRemoval.reconcile(self, with: local) }
        await Reconfiguration.finishInterrupted(self, local)
        do { try await tools.launcher.filterSenders(of: local.machine, hasNewTaps: false) } catch { log("failed to load a filter", error) }
        do { try await tools.launcher.loadFirewall(of: local.machine, newAdapters: []) } catch { log("failed to load a firewall", error) }
        await followNetworks(local)
        if arrival == nil { await local.steerFrames(.byFlow) }
        if arrival == nil, state == .running { await local.poller.pollIfDue(local.machine.definition) }
        if let unused = await local.poller.takeUnusedResources() {
            recordEvent(name, "The guest of \(name) does not use the added \(unused). \(UnusedResources.remedy)", .warning)
        }
        await tools.launcher.applyScope(to: local.process, of: local.machine)
        for feature in features.all { await feature.reconcile(self, with: local) }
        _ = await giveRoom(local)
        await retryThaw(of: local, isRunning: state == .running)
        do { try await local.retryCleanup() } catch { log("failed to clean up a disk copy", error) }
        await LiveRestore.bringOverOrigin(self, local)
        await LiveRestore.endRestoring(self)
        saveAgain()
        await closeOutgoing()
    }

    /// A machine that waits for memory from a source that does not come back cannot go on.
    private func watchPostCopy(_ local: LocalMachine) async {
        guard let waiting = try? await local.waitsForMemory() else { return }
        guard waiting else {
            since.waitsForMemory = nil
            return
        }
        let began = since.waitsForMemory ?? clock.now
        since.waitsForMemory = began
        guard clock.now - began > SourceMigration.Deadline.postCopyStalled * 2 else { return }
        do { try await loseMemory(local, because: "The source node sent no data for two minutes.") } catch {
            log("failed to save the VM state", error, .error)
        }
    }

    /// A guest that writes without end to its console must not fill the node's runtime folder.
    private func shortenConsole(of local: LocalMachine) {
        do { _ = try local.process.folder.shortenSerialLog(beyond: 4 << 20, keeping: 1 << 20) } catch {
            log("failed to truncate the serial console log", error)
        }
    }

    func settleState(_ local: LocalMachine) async throws {
        switch try await local.condition() {
        case .running: await local.set(.running)
        case .ioError:
            // What QEMU said when it happened says more.
            if await local.state != .ioError {
                await local.set(.ioError, note: "A disk request failed. The guest is paused until the disk recovers.")
            }
        case .paused: await local.set(.paused)
        case .shutdown: await local.set(.stopped, note: "The guest shut down.")
        case .broken(let why): await local.set(.crashed, note: why.sentence(of: name))
        default: break
        }
    }
}
