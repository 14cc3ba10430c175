import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeHost
import QEMU
import VMMigration
import VMProcess

/// The controller of one VM on this node. It gathers facts, asks ``ReconcileTriage`` and ``MachineLife``, and performs the step.
///
/// ``OperationLock`` serializes all operations on the VM. Controllers do not wait for each other.
actor VMController: ManagedVM {
    nonisolated let tools: MachineTools
    nonisolated let changes = Broadcast()
    var notes: Notes { didSet { changes.signal() } }
    /// Who may run it, as read last; that is asked again before anything depends on it.
    var record: OwnershipRecord? { didSet { changes.signal() } }
    /// The QEMU of it that is here.
    var local: LocalMachine? {
        didSet {
            // A bulk copy belongs to one QEMU.
            if local !== oldValue {
                cancelCopy(because: "its QEMU process has ended")
                for feature in features.all { feature.processChanged(self) }
            }
            tools.processChanges.put(())
            changes.signal()
        }
    }
    /// Whether a new QEMU process is being started and is not in ``local`` yet.
    var isLaunching = false
    /// Identifies the running attempt to connect to a QEMU of an earlier node service.
    var adoption: UUID? { didSet { changes.signal() } }
    var rest = Rest()
    var attempts = StartAttempts()
    /// Set from the first attempt of an automatic start until the VM is launched or stopped.
    var dependencyWait: DependencyWait?
    var queue = LockQueue() { didSet { changes.signal() } }
    var quorum = QuorumNotes()
    var since = Since()
    /// The migration that takes it away, until its last frames were forwarded.
    var departure: SourceRunner? { didSet { changes.signal() } }
    /// The migration that brings it here, or brought it a moment ago.
    var arrival: IncomingMachine?
    var siteMove = SiteMoveActivity() { didSet { changes.signal() } }
    var copies = DiskCopies()
    var secureBootAudit = SecureBootAudit()
    let features = VMFeatures()

    /// What the node remembers of it, also over restarts of its service.
    struct Notes {
        var stored: StoredMachine
        /// ``stored`` is newer than what is on the node's disk, because that could not be written.
        var isUnsaved = false
        /// Whether a QEMU of it was here since this service began.
        var ranHere = false
        /// Whether an earlier node service may have run the VM.
        var mayHaveRunBefore = false
        /// The number of start requests that may still write to the log.
        var startsInFlight = 0
        /// Whether the guest, and no request, has caused the latest stop.
        var hasGuestShutDown = false
    }

    /// What is to be said of it while there is no QEMU, or while that has nothing to say.
    struct Rest {
        var state = VMRunState.stopped
        var note: String?
        /// A QEMU that is there and whose monitor does not answer.
        var silentProcess: Int32?
        /// Whether the last automatic start had to wait for the VM's other site.
        var awaitsSite = false
        /// Why the last round of reconciliation could not read or write the ownership record.
        var recordProblem: String?
    }

    /// Since when something is not as it should be, and when it is looked at next.
    struct Since {
        var refusedDisk: Duration?
        var diskRetry = DiskRetry()
        /// Why a thin disk cannot grow. The next attempt is at ``nextRoom``.
        var spaceProblem: String?
        var nextRoom = Duration.zero
        /// All of it is here, and it is not run yet.
        var arrived: Duration?
        /// Its guest was last asked to shut down because the node is drained.
        var askedToShutDown: Duration?
        var drainSave: DrainSave?
        /// Its post-copy link is broken.
        var waitsForMemory: Duration?
        /// What rests is looked at seldom, because there may be thousands.
        var nextRound = Duration.zero
    }

    /// - Parameters:
    ///   - record: If it was just read.
    ///   - making: How far it is, if it is still being made.
    init(_ stored: StoredMachine, record: OwnershipRecord? = nil, making: DiskProgress? = nil, tools: MachineTools) {
        self.tools = tools
        self.record = record
        copies.making = making
        notes = Notes(stored: stored, mayHaveRunBefore: stored.epoch != nil)
    }

    var stored: StoredMachine { notes.stored }

    /// Another one, or none, has its name now.
    var isForgotten: Bool { roster[name] !== self }
    var isMigrating: Bool { departure != nil || isMovingBetweenSites }
    var hasDiskErrors: Bool { since.refusedDisk != nil }
    var isHeldForQuorum: Bool { quorum.isHeld }
    var currentOperation: VMOperation? { queue.lock.current?.operation }

    // MARK: What others see

    var status: VMStatus {
        get async {
            let guest = await local?.guestInfo
            let guestRequests = await pendingGuestRequests
            let hasEnlargedQueues = await local?.poller.hasEnlargedQueues == true
            var (state, note) = (rest.state, rest.note)
            if let local {
                state = await local.state
                // It may still write to its disks until its QEMU is gone.
                if state == .stopped, !local.process.hasEnded { state = .paused }
                note = await local.note ?? note
            }
            if note == nil || copies.restoring.problem != nil { note = LiveRestore.restoringNote(self) ?? note }
            if state == .ioError { note = spacePauseNote ?? note }
            if lacksMemory { note = memoryPauseNote }
            if let copying = copies.progress?.fraction { note = "Copying disks: \(Int(copying * 100))%." }
            if let memory = copies.memory { note = memory.note }
            if stored.importing != nil { note = "The VM is being imported. See: apus import show \(name)" }
            if let making = copies.making { note = making.note }
            if stored.incoming != nil { state = .incoming }
            if record == nil, stored.incoming == nil, local == nil { state = .unknown }
            var status = VMStatus(
                machine: stored.machine, state: state, owner: record?.owner, epoch: record?.epoch ?? 0,
                processID: local?.process.processID ?? rest.silentProcess, note: note)
            status.guest = guest
            status.guestRequests = guestRequests
            status.hasEnlargedQueues = hasEnlargedQueues ? true : nil
            status.isSecureBootInactive = isSecureBootInactive
            status.qemu = local?.qemuStatus
            status.generationID = local?.process.generationID
            for feature in features.all { await feature.describe(self, in: &status) }
            return status
        }
    }

    // MARK: What the node keeps of it

    func update(_ change: (inout StoredMachine) -> Void) throws {
        var stored = stored
        change(&stored)
        try tools.store.save(stored)
        notes.stored = stored
    }

    /// A machine that was received, or is run again, belongs here without reservation.
    ///
    /// It runs, whether or not this can be noted: a full disk must not make a switchover fail that has happened.
    func becomeOwner() {
        if let arrived = stored.incoming { notes.stored.arrived = arrived }
        notes.stored.incoming = nil
        notes.stored.shouldRun = true
        notes.stored.awaitsNode = nil
        notes.stored.epoch = record?.epoch
        rest.note = nil
        notes.isUnsaved = true
        saveAgain()
    }

    func setRecord(_ record: OwnershipRecord?) { self.record = record }
    /// The explanation that ``show(_:note:)`` has set.
    var shownNote: String? { rest.note }
    func show(_ state: VMRunState?, note: String?) { (rest.state, rest.note) = (state ?? rest.state, note) }
    func ranOn(under epoch: UInt64) { if stored.epoch != epoch { note { $0.epoch = epoch } } }

    /// Writes down what could not be written before.
    func saveAgain() {
        guard notes.isUnsaved else { return }
        do {
            try tools.store.save(stored)
            notes.isUnsaved = false
        } catch { rest.note = "Failed to record in \(configuration.directories.state) that \(node) owns the VM: \(error)" }
    }

    /// Follows a rename that the log has applied. It cannot fail, because the node restores a missing state file from the log.
    func rename(to new: VMName, displayName: DisplayName?) {
        let old = name
        notes.stored.machine.definition.name = new
        notes.stored.machine.definition.displayName = displayName
        notes.isUnsaved = true
        saveAgain()
        // The file goes first: once the roster frees the name, another VM can write a file of that name.
        do { try tools.store.remove(old) } catch { log("failed to remove the state file of the previous name", error, .error) }
        _ = roster.add(self, as: new)
        roster.remove(self, named: old)
        changes.signal()
    }

    /// Nothing of it is here any more.
    func forget() async throws {
        // A controller that has already left must not remove the file of its successor.
        if (roster[name] ?? self) === self {
            try tools.store.remove(name)
            removeHandoverRecord()
        }
        roster.remove(self, named: name)
        features.release(self)
        copies.erasure?.task.cancel()
        changes.signal()
        await arrival?.close()
    }

    /// The service ends; the machine runs on.
    func close() async {
        copies.erasure?.task.cancel()
        await LiveRestore.endShowing(self)
        for feature in features.all.reversed() { await feature.close(self) }
        await local?.detach()
    }

    // MARK: What is due

    enum Due { case running, atRest, unfinished }
    /// Whether it is time to look at it, by whether there is a QEMU, and whether it is a whole machine.
    var due: Due? {
        if stored.machine.isIncomplete { return .unfinished }
        guard since.nextRound <= clock.now, queue.lock.isFree || queue.lock.copy != nil else { return nil }
        return local == nil ? .atRest : .running
    }

    /// Whether the VM is stopped as the log wants it, and neither ``reconcile()`` nor ``tidy(_:)`` has work left.
    func isIdle(_ inLog: ClusterMachine) -> Bool {
        guard local == nil, rest.state == .stopped, queue.lock.isFree, isSettled, since.nextRound > clock.now else { return false }
        guard !isMovingBetweenSites, inLog.replication?.hasPendingMove != true, !needsSecureBootAudit(inLog) else { return false }
        let isStopped = inLog.desired == .stopped && inLog.problem == nil && !stored.shouldRun && stored.isConfirmed == true
        let isBackingUp = !jobs.running(.backup, subject: name.rawValue).isEmpty
        let isBusy = arrival != nil || stored.outgoing != nil || stored.awaitsNode == true || awaitsDependencies || isBackingUp
        let machine = inLog.machine
        let isComplete = !machine.isIncomplete && machine.partialSnapshot == nil && inLog.withoutLooseRoom == machine
        return isStopped && !isBusy && isComplete && machine.erasure == nil && stored.machine == machine && !Self.hasDueRemovals(inLog)
    }

    /// Whether the log must be updated if the VM has no QEMU.
    private static func hasDueRemovals(_ inLog: ClusterMachine) -> Bool {
        inLog.machine.pendingRemovals != nil && !DeviceReconciliation(of: inLog, missing: nil).commands.isEmpty
    }

    /// Whether it is off here, and is to run.
    var isToStart: Bool { local == nil && stored.shouldRun }

    /// Takes up what the configuration says, and clears away what broke off.
    func tidy(_ inLog: ClusterMachine?) async {
        if !stored.shouldRun { endDependencyWait() }
        await retireArrival()
        await followLog()
        if stored.machine.isIncomplete { return await finishIncomplete() }
        if stored.siteMove != nil || inLog?.replication?.hasPendingMove == true { await tools.secondSite.recoverMove(of: self) }
        guard let inLog, inLog.owner == registry.nodeID else { return }
        await features.checkpointing.maintainStandby(self, inLog)
        if queue.lock.isFree { await Snapshots.finishInterrupted(self) }
        if local == nil, !isMigrating, Self.hasDueRemovals(inLog), queue.lock.isFree {
            await ifFree(for: .step) { await completeRemovals() }
        }
        await tidyRoom(inLog)
        await auditSecureBoot(inLog)
        do { try await PlaintextEraser.advance(self) } catch { log("failed to free the erased disks of a VM, will retry", error, .info) }
        await saveForDrain()
    }
}
