import ClusterAPI
import ClusterModel
import ClusterRules
import DataPath
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import MigrationRules
import NodeClient
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import QMP
import VMMigration
import VMProcess

/// Carrying out what ``MachineLife`` says.
extension VMController {
    func carryOut(_ life: MachineLife) async {
        let step = life.next
        let isUsual =
            [.wait, .care, .retryDisk, .rest, .awaitSource, .forget].contains(step) || step == .leaveCrashed && rest.state == .crashed
        if !isUsual, !awaitsDependencies, !(rest.awaitsSite && step == .start) {
            logger.notice(
                "next", metadata: ["vm": "\(name)", "step": "\(step)", "qemu": "\(life.qemu.map { "\($0)" } ?? "none")"])
        }
        do { try await carryOut(step, life) } catch {
            rest.note = "\(error)"
            logger.error("failed to reconcile a VM", metadata: ["vm": "\(name)", "step": "\(step)", "error": "\(error)"])
        }
    }

    private func carryOut(_ step: MachineStep, _ life: MachineLife) async throws {
        if step == .start || step == .rest { try await features.checkpointing.releaseLastOutput(self) }
        switch step {
        case .wait: return
        case .care:
            guard let local else { return }
            try await settleState(local)
            // It runs and is ours, and whoever let it run did not get to noting that: the service died, or read the record itself.
            if record?.owner == node, stored.incoming != nil, try await local.condition() == .running { becomeOwner() }
            if let record, record.owner != node { try await recoverPostCopy(local) }
        case .pause: try await local?.pause()
        case .resume: try await local?.run()
        case .retryDisk: if let local { try await retryDisk(local) }
        case .start:
            if life.log.machine?.savedState != nil { try await endQEMU() }
            // Asked to shut down, it is to be off, however it ended.
            if local == nil, try await beginRest() { return }
            try await restart()
        case .rest: try await endAtRest(life)
        case .leaveCrashed:
            rest.state = .crashed
            since.nextRound = clock.now + Self.restInterval
        case .end(let reason):
            if stored.incoming != nil {
                await arrival?.close()
                arrival = nil
            }
            try await endQEMU()
            recordEvent(name, "\(name) was powered off on \(node). \(reason)", .warning)
        case .discard(let reason):
            try await endQEMU()
            if [.running, .paused, .ioError].contains(life.qemu) {
                recordEvent(name, "\(name) was powered off on \(node). \(reason)", .warning)
            }
            await recordInterruptedMigration()
            try await forget()
        case .forget:
            await recordInterruptedMigration()
            try await forget()
        case .claim: try await claim()
        case .cancelTransfer: if let local { try await cancelOrphan(local) }
        case .finishOrRevert: if let local { try await finishOrRevert(local) }
        case .runReceived: try await runReceived()
        case .awaitSource: try await awaitSource()
        case .askOwner: if let local { try await askOwner(local) }
        }
    }

    /// It is to be off.
    private func endAtRest(_ life: MachineLife) async throws {
        // Only its QEMU can bring a copy of its disks to an end.
        if local != nil, queue.lock.copy != nil { return }
        if life.qemu == .running {
            recordEvent(
                name, "\(name) was powered off on \(node) because its desired state in the cluster configuration is stopped.", .warning)
        }
        try await endQEMU()
        rest.state = .stopped
        if stored.shouldRun {
            if try await beginRest() { return }
            notes.hasGuestShutDown = life.qemu != .running
            try update { $0.shouldRun = false }
        }
        await closeOutgoing()
    }

    /// Log and disk disagree, and this node's word is the next one.
    private func claim() async throws {
        guard let id = registry.nodeID, let claim = await registry.state?.machines[name]?.claim(by: id) else { return }
        if case .rejected(let reason) = await registry.order(claim) { throw error(.refused, reason) }
    }

    private func retryDisk(_ local: LocalMachine) async throws {
        try await settleState(local)
        let began = since.refusedDisk ?? clock.now
        if since.refusedDisk == nil { since.diskRetry = DiskRetry() }
        since.refusedDisk = began
        // Without a session it would be refused again. Once there is one, the guest goes on at once.
        guard stored.machine.neededDisks.allSatisfy({ storage.path(of: $0).status?.problem == nil }) else {
            since.diskRetry = DiskRetry()
            return
        }
        let hasMoreRoom = await giveRoom(local)
        guard since.diskRetry.isDue(at: clock.now - began) || hasMoreRoom, try await local.retryDisk() else { return }
        logger.notice("the disk accepts writes again, resumed the guest", metadata: ["vm": "\(name)"])
    }

    // MARK: Starting it again

    /// Returns true if an automatic start must wait for the source of a migration or for the other site.
    func deferRestart() async -> Bool {
        // A source that still holds the memory asks for it within this time; booting from disk would throw that away.
        if let expected = stored.incoming, let peer = peers.client(of: expected.source),
            let theirs = try? await peer.ownMigrations(), theirs.contains(where: { $0.id == expected.migration && $0.record == nil })
        {
            return true
        }
        return await deferStartForSite()
    }

    func restart() async throws {
        let pending = await logEntry?.pendingStart
        // The leader selects the next node.
        guard pending?.release == nil else { return }
        if try await features.checkpointing.continueGuest(self) { return }
        let breakdown = await local?.breakdown
        let isSaved = await logEntry?.savedState != nil
        let isNewTestCopy = await logEntry?.replication?.role == .test && !notes.ranHere
        if await deferRestart() { return }
        if try await deferStartForDependencies() { return }
        // Whoever reads "stopped" meanwhile would start it.
        rest.state = .starting
        try await endQEMU()
        if !isSaved, let count = attempts.crashed(at: clock.now) {
            rest.state = .crashed
            rest.note =
                "The VM crashed \(count) times within \(Int(StartAttempts.crashWindow.seconds)) s and remains stopped. "
                + (breakdown.map { $0.sentence + " " } ?? "")
                + "Check \(breakdown == nil ? folder.log : folder.serialLog), then run: apus vm start \(name)"
            return try update { $0.shouldRun = false }
        }
        // What came with a copy is as old as that: its disks may have grown since.
        if stored.incoming != nil, let inLog = await registry.state?.machines[name]?.machine { notes.stored.machine = inLog }
        let before = rest.note
        becomeOwner()
        // It stays until a start succeeds.
        if attempts.reason != nil { rest.note = before }
        do {
            if let exclusion = await exclusion { throw error(.refused, exclusion) }
            if let reason = await reasonToStartElsewhere(among: { try await self.factsOfTakers(in: $0) }) {
                throw error(.refused, reason)
            }
            try await launch(stored.machine)
        } catch { return await startFailed(because: "\(error)") }
        attempts.started(at: clock.now)
        endDependencyWait()
        rest.note = nil
        rest.state = .stopped
        if pending != nil { return await confirmStart() }
        if isSaved || isNewTestCopy { return }
        let why = breakdown.map { ". \($0.sentence)" } ?? "."
        recordEvent(name, "\(name) restarted on \(node)\(why)", .warning)
    }

    /// Lets a node have the machine that may start it. It has its turn here and no QEMU, so nobody has to be fenced.
    func giveAway(after elapsed: Duration) async {
        guard gate.mayStart, let id = registry.nodeID, let state = await registry.state, let machine = state.machines[name],
            machine.owner == id, machine.desired == .running, machine.epoch < .max, process == nil
        else { return }
        do {
            if state.usesNFS(machine.machine), await !unsettledDisks(of: machine.machine).isEmpty { return }
            // A node that has not reconciled its VMs could take an outdated QEMU process for this VM.
            var others = try await factsOfTakers(in: state).filter { $0.value.isCompared }
            others[id] = nil
            // Where it came from it may not have been started either.
            if elapsed < StartAttempts.returnDelay, !notes.ranHere, let last = machine.arrival?.from { others[last] = nil }
            // The next start uses the pending definition.
            var starting = machine
            if machine.savedState == nil { starting.machine.definition = machine.planned ?? machine.machine.definition }
            guard
                let successor = place(
                    [starting], on: others, beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:]
                ).nodes[name]
            else { return }
            guard case .applied = try await give(machine, to: successor, because: rest.note ?? "\(node) cannot start the VM.") else {
                return
            }
            recordEvent(name, "\(name) was reassigned to \(state.name(of: successor)). \(rest.note ?? "")", .warning)
        } catch { log("failed to reassign a VM to another node", error) }
    }

    private func give(_ machine: ClusterMachine, to successor: NodeID, because reason: String) async throws -> OrderOutcome {
        var change = OwnerChange(machine: machine.name, from: machine.owner, to: successor, epoch: machine.epoch + 1, cause: .migration)
        change.reason = reason
        let outcome = try await proposeHandover(.changeOwner(change: change), at: machine.epoch)
        if case .applied = outcome { try await forget() }
        return outcome
    }

    /// Why its policy, this host's CPU or a missing device keeps it from being started here; nil when it can start.
    var exclusion: String? {
        get async {
            let inLog = await registry.state?.machines[name]
            let owners = inLog?.policy?.possibleOwners ?? []
            if !owners.isEmpty, !owners.contains(node) {
                return "\(name) may run only on \(owners.map(\.rawValue).joined(separator: ", "))."
            }
            if let image = inLog?.savedState {
                return await obstacle(toLoading: image) ?? host.obstacle(toStarting: stored.machine.definition, on: node)
            }
            let definition = inLog?.planned ?? inLog?.machine.definition ?? stored.machine.definition
            if let obstacle = host.obstacle(toStarting: definition, on: node) { return obstacle }
            return await Passthrough.obstacle(self, to: definition)
        }
    }

    /// Has it started by a node that may run it. It is off here.
    func startElsewhere(because exclusion: String) async throws(APIError) {
        guard let state = await registry.state, var machine = state.machines[name], machine.epoch < .max, machine.owner == registry.nodeID
        else { throw error(.refused, "\(name) is being transferred to another node. Try again in a moment.") }
        machine.desired = .running
        if machine.savedState == nil { machine.machine.definition = machine.planned ?? machine.machine.definition }
        do {
            let others = try await factsOfTakers(in: state).filter { $0.key != machine.owner }
            let placement = place(
                [machine], on: others, beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
            guard let successor = placement.nodes[name] else {
                throw error(.refused, "\(exclusion) No other node can run it now: \(placement.left[name] ?? "")")
            }
            try await registry.want(.running, of: name, requestedBy: requester)
            switch try await give(machine, to: successor, because: exclusion) {
            case .applied: break
            case let outcome: throw error(.refused, "\(exclusion) Failed to reassign the VM to \(state.name(of: successor)): \(outcome)")
            }
        } catch { throw translate(error, while: "Starting \(name)") }
    }
}
