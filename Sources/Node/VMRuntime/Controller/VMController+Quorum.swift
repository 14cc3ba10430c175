import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMMigration
import VMProcess

/// What the node's quorum means for the machine.
struct QuorumNotes {
    /// As it was told last.
    var standing = NodeStanding.Phase.undecided(since: .zero)
    /// It is being followed.
    var isFollowed = false
    /// The guest stands still for want of quorum.
    var isHeld = false
    /// The epoch in which log, disk and QEMU were brought together.
    var settledIn: UInt64?
    /// What of it contradicted each other last, as a sentence.
    var dispute: String?
    /// What kept the machine from being as it should be when that was asked last; told when it is so for a second time.
    var suspicion: String?
    /// The problems that have had an event since the VM was last in its expected state.
    var problems = ConditionFilter()
}

extension VMController {
    static let withoutQuorum = "Paused: this node has no quorum. See: apus cluster status"

    /// Has the machine follow the node's quorum: held when that is lost, ended when it stays lost, going on when it returns.
    ///
    /// Nobody's turn is waited for: whoever does something to the machine may himself wait for quorum.
    func follow(_ standing: NodeStanding.Phase) async {
        quorum.standing = standing
        guard !quorum.isFollowed else { return }
        quorum.isFollowed = true
        defer { quorum.isFollowed = false }
        var last: NodeStanding.Phase?
        while last != quorum.standing {
            last = quorum.standing
            await obey(quorum.standing)
        }
    }

    private func obey(_ standing: NodeStanding.Phase) async {
        if standing != .open { await adopt() }
        // What was ended and is not gone yet cannot be ended better.
        guard let local, !local.process.hasEnded, await !local.isEnding else {
            quorum.isHeld = false
            return
        }
        // A migration cannot complete without quorum.
        if standing == .isolated { departure?.cancelForLostQuorum() }
        if standing == .open || standing == .isolated, !quorum.isHeld { return }
        let view = await registry.view
        guard let id = registry.nodeID, standing != .open || view?.standing.isCurrent == true else { return }
        var life = MachineLife(
            standing: standing, log: MachineLife.Log(machine: view?.state.machines[name], node: id),
            record: .unreadable, qemu: await knownCondition(of: local), epoch: stored.epoch ?? record?.epoch)
        life.isHeldForQuorum = quorum.isHeld
        life.lacksMemory = lacksMemory
        life.isLeaving = isMigrating && siteMove.stage != .copyingDisks || stored.outgoing != nil
        life.isArriving = isReceiving
        do { try await carryOut(life.next, local) } catch {
            logger.error(
                "failed to apply a quorum change to a VM", metadata: ["vm": "\(name)", "step": "\(life.next)", "reason": "\(error)"])
        }
    }

    private func carryOut(_ step: MachineStep, _ local: LocalMachine) async throws {
        switch step {
        case .pause:
            // A migration cannot end well without quorum; one that has gone too far to be cancelled waits for it.
            departure?.cancelForLostQuorum()
            quorum.isHeld = true
            try await local.pause()
            rest.note = Self.withoutQuorum
            recordEvent(name, "\(name) was paused on \(node) at \(timeOfDay) because the node lost quorum.", .warning)
            logger.warning("VM paused for want of quorum", metadata: ["vm": "\(name)"])
        case .resume:
            if try await isStoppedForImage(local) { return try await carryOut(.care, local) }
            guard await mayKeepRunning(since: stored.epoch) else { return }
            try await local.run()
            quorum.isHeld = false
            rest.note = nil
            let isIsolated = quorum.standing == .isolated
            recordEvent(name, "\(name) resumed: \(node) \(isIsolated ? "can access its volumes" : "has quorum") again.", .information)
            logger.notice(
                "\(isIsolated ? "storage heartbeat" : "quorum") restored: the virtual machine runs on this node again",
                metadata: ["vm": "\(name)"])
        case .end(let reason):
            try await withOperationLock(for: .failover, within: .seconds(2), while: "Stopping \(name)") {
                guard self.local != nil else { return }
                logger.warning("virtual machine stopped", metadata: ["vm": "\(name)", "reason": "\(reason)"])
                try await endQEMU()
                rest.note = reason
                recordEvent(name, "\(name) was stopped on \(node) at \(timeOfDay). \(reason)", .error)
            }
            quorum.isHeld = false
        // It goes on already, or was never held here.
        case .care: quorum.isHeld = false
        default: return
        }
    }

    /// What QEMU said last, without asking: it may be silent.
    private func knownCondition(of local: LocalMachine) async -> QEMUCondition {
        if isReceiving { return .receiving }
        switch await local.state {
        // A guest that crashed stands still, too, and must not be resumed.
        case .paused, .crashed: return .paused
        case .ioError: return .ioError
        default: return await local.guest.isHalted ? .paused : .running
        }
    }

    /// By this node's clock, for what the others learn later.
    private var timeOfDay: String { clock.wallTime.date.formatted(.iso8601.time(includingFractionalSeconds: false)) + "Z" }

    /// Whether the machine may run here whose memory is of `epoch`: no other node has owned it since.
    ///
    /// The log is asked right before something can run: whatever was read earlier may be so no more, and a node that froze in between does not know that
    /// it did.
    /// - Parameter epoch: nil when it is not known.
    func mayRun(since epoch: UInt64?) async -> Bool { await runObstacle(since: epoch) == nil }

    /// Why ``mayRun(since:)`` is false; nil if it is true.
    func runObstacle(since epoch: UInt64?) async -> RunObstacle? {
        await registry.obstacle(toRunning: stored.machine, since: epoch) { false }
    }

    /// Like ``mayRun(since:)``, for a guest that has run here and that this node has not handed over. Without quorum the last known
    /// log is enough while the heartbeat lease is valid, because no other node takes a VM before the lease has expired.
    func mayKeepRunning(since epoch: UInt64?) async -> Bool {
        await registry.obstacle(toRunning: stored.machine, since: epoch) { tools.heartbeat.lease == .valid } == nil
    }

    /// The definition of a guest that is running here, or will be again without quorum. A QEMU that does not answer counts as running.
    var runningGuest: VMDefinition? {
        get async {
            guard let process, !process.hasEnded, !isReceiving else { return nil }
            guard let local else { return stored.machine.definition }
            // Fencing would destroy the memory of a paused guest, too.
            if await logEntry?.isPaused == true, !isMigrating, stored.outgoing == nil { return stored.machine.definition }
            let isResumable = quorum.isHeld && !isMigrating && stored.outgoing == nil
            return await knownCondition(of: local) == .running || isResumable ? stored.machine.definition : nil
        }
    }

    /// Whether the guest's vCPUs may be running. They are known to be stopped only after QEMU has reported it.
    var mayBeExecuting: Bool {
        get async {
            guard let process, !process.hasEnded, !isReceiving else { return false }
            guard let guest = await local?.guest else { return true }
            return !guest.isHalted && guest.state != .paused && guest.state != .crashed
        }
    }

    // MARK: What another node may have run since this one was away

    /// Takes the disks from the machine if another node may run it by now, and ends its QEMU, whoever has his turn here.
    ///
    /// - Parameter known: What the configuration says of machines, by their identifiers.
    /// - Returns: Its identifier when its disks may be open here.
    /// - Throws: ``ForeignQEMU`` while its QEMU is still there. It may write by itself then.
    func endIfForeign(_ known: [UUID: ClusterMachine], in state: ClusterState, on id: NodeID) async throws -> UUID? {
        let machine = stored.machine.definition.id
        let inLog = known[machine]
        if held(in: state).isForeign(inLog, on: id) {
            // From here on apus-diskd knows no disk of it any more.
            storage.detached(machine)
            // It would repeat its writes under the next registration, also without QEMU.
            do { try await folder.killCheckpointRelay() } catch { throw ForeignQEMU(machine: name, reason: "\(error)") }
            if let process, !process.hasEnded {
                // At once: a QEMU that may say good-bye writes first what it knows of a thin disk.
                do { try await process.kill() } catch { throw ForeignQEMU(machine: name, reason: "\(error)") }
                let reason =
                    inLog.map { "The VM was reassigned to \(state.name(of: $0.owner)) while this node was out of the cluster." }
                    ?? "The VM was deleted while this node was out of the cluster."
                recordEvent(name, "\(name) was powered off on \(node). \(reason)", .warning)
                logger.warning(
                    "the QEMU process of a VM that this node no longer owns was ended", metadata: ["vm": "\(name)", "reason": "\(reason)"])
                // Whoever has his turn finds that it has ended; else the rest of it goes now.
                await ifFree(for: .step) {
                    do { try await endQEMU() } catch { log("failed to clean up a VM, will retry later", error, .error) }
                }
            }
        }
        let mayBeOpen = local != nil || !queue.lock.isFree || stored.incoming != nil || unreachableProcess != nil
        return mayBeOpen ? machine : nil
    }

    private func held(in state: ClusterState) -> HeldMachine {
        HeldMachine(
            epoch: stored.epoch, destination: stored.destination.flatMap { state.node(named: $0)?.id },
            arriving: stored.incoming.map { .init(source: state.node(named: $0.source)?.id, epoch: $0.epoch) })
    }

    /// Notes the epoch of a machine that stayed here while this node renewed its claim to it.
    ///
    /// - Parameter epoch: Of its memory, if that is known better than it is noted.
    func follow(_ record: OwnershipRecord?, keptUnder epoch: UInt64?) async {
        if let epoch { ranOn(under: epoch) }
        guard let record, record.owner == node, await mayRun(since: stored.epoch) else { return }
        ranOn(under: record.epoch)
    }

    // MARK: What the configuration says of it, and is told

    /// Takes up changes that the configuration has and this node's notes do not: it was interrupted, or lost them.
    func followLog() async {
        // Asked for here: what somebody else has read may be older than what has been changed since.
        guard let inLog = await registry.state?.machines[name], queue.lock.isFree, !isMigrating, stored.incoming == nil,
            stored.outgoing == nil, stored.machine != inLog.machine, stored.machine.definition.id == inLog.machine.definition.id
        else { return }
        note { $0.machine = inLog.machine }
    }

    /// Whether it came to this node, or is this node's to start, and nothing is done about that yet.
    func isDue(by inLog: ClusterMachine) -> Bool {
        local == nil && queue.lock.isFree && stored.incoming == nil && stored.outgoing == nil && !isMigrating
            && (record?.epoch ?? 0) < inLog.epoch
    }

    /// Whether log, disk and QEMU are still to be brought together.
    ///
    /// - Parameter isKnown: Whether the configuration has a machine of its name, or one is being made.
    func mustSettle(isKnown: Bool) -> Bool {
        // Deleted by somebody else, and there is nothing of it here.
        let isLoose = !isKnown && local == nil && !stored.shouldRun && stored.incoming == nil && stored.outgoing == nil
        if isLoose { quorum.settledIn = nil }
        return !isSettled && queue.lock.isFree && !isMigrating && !stored.machine.isIncomplete
    }

    /// What is to be told of a machine that this node owns: what it is by now, when the configuration says otherwise, and what keeps it from being as it
    /// should be.
    func report(_ inLog: ClusterMachine, overlap: String?) async -> (order: ClusterCommand?, finding: ReconciliationFinding?) {
        guard isUndisturbed, stored.incoming == nil, !isMigrating else { return (nil, nil) }
        let order = if let desired = await desiredStateReport() { desired } else { await startReport(for: inLog) }
        let problem = if let overlap { overlap } else { await problem(inLog) }
        // What lasts for a moment only, as between the end of a QEMU and its start again, is not worth a line.
        let isLasting = problem == nil || ConditionKey.matches(problem, quorum.suspicion)
        quorum.suspicion = problem
        if problem == nil, isIdle(inLog) { roster.deactivate(name) }
        if let known = inLog.problem {
            quorum.problems.markReported(.init("", detail: known), at: clock.now)
        } else {
            quorum.problems = ConditionFilter()
        }
        guard isLasting, !ConditionKey.matches(problem, inLog.problem) else { return (order, nil) }
        // A pending start has its own events.
        guard inLog.pendingStart == nil, problem == nil || quorum.problems.isNew(.init("", detail: problem), at: clock.now) else {
            return (order, ReconciliationFinding(machine: name, problem: problem, sentence: nil))
        }
        let fault = await local?.state == .ioError ? "is paused because of a disk error" : "is not in its expected state"
        let finding = ReconciliationFinding(
            machine: name, problem: problem, sentence: "\(name) \(problem == nil ? "is in its expected state again" : fault).",
            severity: overlap == nil ? nil : .error)
        return (order, finding)
    }

    /// What keeps it from being as the operator wants it.
    private func problem(_ inLog: ClusterMachine) async -> String? {
        if quorum.dispute != nil { return rest.note ?? inLog.problem }
        if let local {
            return await local.guest.problem
        }
        if stored.awaitsNode == true || awaitsDependencies { return nil }
        switch rest.state {
        case .crashed, .lost: return rest.note ?? "The VM stopped unexpectedly on \(node)."
        default: return inLog.desired == .running && stored.shouldRun ? "The VM is not running on \(node). \(rest.note ?? "")" : nil
        }
    }
}

struct ForeignQEMU: Error, CustomStringConvertible {
    var machine: VMName
    var reason: String
    var description: String {
        "\(machine) may already be running on another node, and its QEMU process on this node has not exited yet: \(reason)"
    }
}
