import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import MachineRules
import Membership
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMFaultTolerance
import VMProcess

/// The controller's state for a fault-tolerant VM.
struct CheckpointNotes {
    /// Set while the VM has a QEMU with a checkpoint relay.
    var sender: CheckpointSender?
    /// When the first attempt to continue from the standby on this node began.
    var takeoverBegan: Duration?
}

/// The controller's part in fault tolerance (decision 0128).
extension VMController {
    /// How long a takeover is repeated before the guest boots instead.
    private static let takeoverLimit = Duration.seconds(60)

    /// Replaces the sender after ``local`` has changed.
    func followCheckpointRelay() {
        if let previous = checkpoints.sender { Task { await previous.close() } }
        checkpoints = CheckpointNotes()
        guard let local, local.process.usesCheckpointRelay else { return }
        let (part, heartbeat) = (NodeReader(tools: tools), tools.heartbeat)
        let senderTools = CheckpointSender.Tools(
            streams: streams(of: local), notices: DropNotices(environment: environment, storage: storage),
            facts: { try await part.factsOfMembers(in: $0) }, hasLease: { heartbeat.lease == .valid })
        checkpoints.sender = CheckpointSender(for: local, environment: environment, tools: senderTools)
    }

    /// Reads the facts of the nodes without keeping the controller alive.
    private struct NodeReader: MachinePart {
        let tools: MachineTools
    }

    /// Continues the checkpoints of an adopted QEMU. That needs no quorum.
    func recoverCheckpoints() async {
        if let epoch = stored.epoch, stored.incoming == nil { await checkpoints.sender?.recover(since: epoch) }
    }

    /// Kills a QEMU whose relay has died, and builds a standby if one is due.
    func maintainStandby(_ entry: ClusterMachine) async {
        guard let local, let sender = checkpoints.sender, !local.process.hasEnded else { return }
        guard local.process.folder.hasCheckpointRelay else { return await killGuestWithoutRelay(local) }
        await recoverCheckpoints()
        guard await sender.isDue(entry) else { return }
        await ifFree(for: .buildStandby) {
            guard self.local === local, gate.mayStart, isSettled, !isHeldForQuorum, stored.outgoing == nil, let epoch = stored.epoch,
                await obstacle(to: .buildStandby) == nil, await local.state == .running, await !local.hasGuestEnded
            else { return }
            do {
                // A post-copy migration must have delivered all memory.
                if try await !local.lacksMemory() { await sender.protect(since: epoch) }
            } catch { log("cannot build a standby yet", error, .info) }
        }
    }

    /// The writes that the relay held are lost, so the guest's memory no longer matches its disks.
    private func killGuestWithoutRelay(_ local: LocalMachine) async {
        let words = MachineFolder.tail(of: folder.checkpointRelayLog, byteCount: 1_024) ?? ""
        logger.error("the checkpoint relay of a VM has exited, killing QEMU", metadata: ["vm": "\(name)", "log": "\(words)"])
        do { try await local.process.kill() } catch { log("failed to stop QEMU", error, .error) }
    }

    // MARK: Suspension

    /// Drops the standby if the admission rule requires that for the holder of the lock.
    func suspendCheckpoints(for operation: VMOperation) async throws(APIError) {
        // An operation that checkpoints rule out gets here only if the VM is stopped.
        if [.suspend, .refuse].contains(operation.admission(during: .checkpointing)) { return try await dropStandby() }
        if operation == .start { try await releaseLastOutput() }
    }

    /// Writes what a guest has produced before it shut down or crashed. Ending QEMU would discard it.
    func releaseLastOutput() async throws(APIError) {
        if checkpoints.sender != nil, await local?.hasGuestEnded == true { try await dropStandby() }
    }

    /// Returns when the VM has no standby. Call it before anything other than the protected QEMU writes to the disks.
    func dropStandby() async throws(APIError) {
        if let sender = checkpoints.sender, let epoch = stored.epoch, stored.incoming == nil {
            try await sender.suspend(since: epoch)
            // On an isolated node, the local copy of the log lacks the drop.
            if local?.process.hasEnded == false, folder.hasCheckpointRelay { return }
        }
        // Without a QEMU, the standby of the previous one can remain.
        guard let entry = await logEntry, entry.owner == registry.nodeID, let standby = entry.checkpointStandby else { return }
        let change = StandbyChange.drop(generation: standby.generation, reason: .operation)
        let outcome = await registry.order(.changeCheckpointStandby(machine: name, epoch: entry.epoch, change: change))
        guard outcome != .applied, await logEntry?.checkpointStandby != nil else { return }
        throw error(.refused, "Failed to drop the standby of \(name): \(outcome). See: apus cluster status")
    }

    // MARK: Takeover

    /// Continues the guest from a checkpoint instead of booting it, on this node or on that of its standby.
    ///
    /// - Returns: False if the guest must boot.
    /// - Throws: If the next round of reconciliation is to try again.
    func continueFromCheckpoint() async throws -> Bool {
        guard let id = registry.nodeID, let entry = await logEntry, entry.owner == id else { return false }
        if let generation = entry.generationToResume(on: id) { return try await takeOver(generation) }
        guard local == nil, let standby = entry.checkpointStandby, standby.state == .synchronized else { return false }
        return try await handOver(entry, to: standby)
    }

    private func takeOver(_ generation: UInt64) async throws -> Bool {
        guard let local, await !local.hasGuestEnded else { return false }
        let began = checkpoints.takeoverBegan ?? clock.now
        checkpoints.takeoverBegan = began
        do {
            guard try await Takeover.isPossible(in: local, generation: generation) else { return false }
            becomeOwner()
            notes.ranHere = true
            let isLoaded: Void? = try await yielding { () async throws in
                try await Takeover.load(into: local, generation: generation, on: self)
            }
            // The VM was powered off in the meantime.
            guard isLoaded != nil else { return true }
        } catch {
            guard local.process.hasEnded || clock.now - began > Self.takeoverLimit else { throw error }
            let cause = local.process.hasEnded ? "QEMU exited: \(local.process.lastWords())" : "\(error)"
            recordEvent(name, "The standby of \(name) on \(node) failed to load its checkpoint. \(cause)", .error)
            return false
        }
        // After an error, reconciliation finds a paused guest and resumes it.
        try await GuestControl.continueGuest(self, local)
        attempts.started(at: clock.now)
        rest.note = nil
        await confirmStart()
        return true
    }

    /// After a crash of QEMU or the relay, the owner takes the place of the fence: it confirms that no write of its own can still arrive.
    private func handOver(_ entry: ClusterMachine, to standby: CheckpointStandby) async throws -> Bool {
        rest.state = .starting
        try await endQEMU()
        guard let unsettled = await yielding({ await unsettledDisks(of: entry.machine) }) else { return true }
        guard unsettled.isEmpty else { return false }
        let command = ClusterCommand.changeCheckpointStandby(
            machine: name, epoch: entry.epoch, change: .handOver(generation: standby.generation))
        switch try await proposeHandover(command, at: entry.epoch) {
        case .applied: try await forget()
        case .rejected: return false
        case .notTaken(let reason), .unknown(let reason): throw error(.failed, "Failed to hand \(name) over to its standby: \(reason)")
        }
        return true
    }
}
