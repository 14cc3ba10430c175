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
import VMMigration
import VMProcess

/// The destination of a migration: the requests of the source node.
extension MigrationHandle {
    /// The same order again: its answer was lost.
    func listen() async throws(APIError) -> IncomingReady? {
        guard let arrival else { return nil }
        do { return try await listen(arrival) } catch { throw translate(error, while: "Preparing \(name)") }
    }

    func listen(_ machine: IncomingMachine) async throws -> IncomingReady {
        await machine.tpm.prepare { await TPMTransfer.prepare(self, machine.local) }
        await machine.prepareTakeover(with: registry, pausePoint: tools.departures.pausePoint)
        return try await machine.listen(on: migrationAddress, with: streams(of: machine.local))
    }

    private nonisolated var migrationAddress: String { configuration.ownAddress.migration }

    /// The migration that brings it, and its source; nil when it has run here since, or belongs here.
    private func source(of migration: UUID) -> NodeName? {
        if let offer = arrival?.offer, offer.migration == migration { return offer.source }
        return stored.incoming.flatMap { $0.migration == migration ? $0.source : nil }
    }

    func resume(_ request: ResumeRequest) async throws(APIError) -> ResumeReply {
        guard let source = source(of: request.migration) else {
            throw error(.refused, "\(node) has no record of migration \(request.migration).")
        }
        // Not a refusal: it stays this node's, and the source asks again.
        guard gate.mayStart else { throw error(.unreachable, "\(node) has no quorum and cannot resume \(name) yet.") }
        if let loan = request.loan {
            do {
                if let reply = try await ifFree(for: .step, { try await lend(request, loan, to: source) }) { return reply }
            } catch { throw translate(error, while: "Exporting the disks of \(name) to the source node") }
            // Not a refusal: the source asks again.
            throw error(.unreachable, "\(node) is busy with \(name).")
        }
        do { return try await takeOver(request, from: source) } catch { throw translate(error, while: "Resuming \(name)") }
    }

    private func takeOver(_ request: ResumeRequest, from source: NodeName) async throws -> ResumeReply {
        try await find()
        let machine = stored.machine
        let prepared = try await arrival?.receive(request, ownership: registry)
        // The source is done when the last byte was acknowledged; QEMU here may need a moment more to say so.
        let copy = prepared == nil ? try await arrivedCopy() : .received
        let read = if let prepared { prepared } else { try await registry.read(machine, orderedUnder: request.epoch) }
        setRecord(read)
        let expected = stored.incoming
        let decision = decideResume(
            record: read, node: node, source: source, epoch: request.epoch, copy: copy,
            receivedUnder: expected?.migration == request.migration ? expected?.epoch : nil)
        switch decision {
        case .run:
            guard let arrived = arrival ?? adoptedArrival(request.migration) else {
                throw error(.failed, "\(name) was received, but its QEMU process has exited.")
            }
            if await !arrived.tpm.switchToVolume() { await TPMTransfer.settleTPM(self, arrived.local) }
            let took = try await arrived.run(frames: request.frames)
            setRecord(OwnershipRecord(vmID: machine.definition.id, owner: node, epoch: request.epoch))
            becomeOwner()
            await arrived.local.set(.running)
            // Only `cont` activates the disks, so a paused guest runs for a moment.
            if await logEntry?.isPaused == true { try await arrived.local.pause() }
            return await reply(took: took, from: arrived)
        case .alreadyRuns:
            let arrived = arrival ?? adoptedArrival(request.migration)
            await arrived?.noteRunning(frames: request.frames)
            becomeOwner()
            return await reply(took: .zero, from: arrived)
        case .handBack(let theirs):
            let returned = try await returnOwnership(read, as: theirs)
            await dropArrival()
            return ResumeReply(resumeMilliseconds: 0, returnedEpoch: returned.epoch)
        case .refuse(let reason): throw error(.refused, reason)
        }
    }

    private func reply(took: Duration, from arrived: IncomingMachine?) async -> ResumeReply {
        let frames = await arrived?.frameReply
        return ResumeReply(
            resumeMilliseconds: took.milliseconds, deliveredFrames: frames?.deliveredFrames, queuedFrames: frames?.queuedFrames)
    }

    /// The source's QEMU writes its disks by way of this node, which owns the machine until that has ended: so they have one writer, and whoever fences
    /// this node ends it. Then the source has the machine back, as it never ran here.
    private func lend(_ request: ResumeRequest, _ loan: ResumeRequest.Loan, to source: NodeName) async throws -> ResumeReply {
        try await find()
        guard let expected = stored.incoming, expected.migration == request.migration else {
            throw error(.refused, "\(name) has already run on \(node) since this migration.")
        }
        let read = try await registry.read(stored.machine, orderedUnder: request.epoch)
        // Asked again, because the answer was lost.
        if loan == .end, read.owner == source, read.epoch == expected.epoch {
            return ResumeReply(resumeMilliseconds: 0, returnedEpoch: read.epoch)
        }
        guard read.owner == node, read.epoch == request.epoch, expected.epoch &+ 1 == request.epoch else {
            throw error(
                .refused, "\(read.owner) owns \(name) at epoch \(read.epoch), but the disk export was requested for epoch \(request.epoch)."
            )
        }
        let machine = arrival ?? adoptedArrival(request.migration)
        if loan == .begin, let machine, !machine.local.process.hasEnded {
            return ResumeReply(resumeMilliseconds: 0, way: try await machine.lend(on: migrationAddress, with: streams(of: machine.local)))
        }
        try await machine?.endLoan()
        let theirs = OwnershipRecord(vmID: read.vmID, owner: source, epoch: request.epoch &+ 1)
        let returned = try await returnOwnership(read, as: theirs)
        setRecord(returned)
        // Under which the memory comes from here on.
        try update { $0.incoming?.epoch = returned.epoch }
        return ResumeReply(resumeMilliseconds: 0, returnedEpoch: returned.epoch)
    }

    /// Finds its QEMU again if this service has just started.
    ///
    /// - Throws: When it is there and does not answer: that is not the same as having none.
    private func find() async throws {
        guard let process = unreachableProcess else { return }
        await adopt()
        if local == nil, !process.hasEnded { throw error(.unreachable, "The QEMU process of \(name) on \(node) does not respond.") }
    }

    func adoptedArrival(_ migration: UUID) -> IncomingMachine? {
        guard let local, let expected = stored.incoming ?? stored.arrived, expected.migration == migration else { return nil }
        let machine = IncomingMachine(
            offer: IncomingOffer(
                migration: migration, machine: stored.machine, source: expected.source, epoch: expected.epoch,
                acceleration: local.process.acceleration, qemuVersion: host.qemuVersion, postCopy: false,
                layout: local.process.layout.rawValue),
            local: local, networks: tools.networks, runsSince: stored.incoming == nil ? Date() : nil, logger: logger)
        arrival = machine
        return machine
    }

    private func arrivedCopy() async throws -> ReceivedCopy {
        guard let local else { return .none }
        let copy = try await poll(within: .seconds(5), every: .milliseconds(1)) { () -> ReceivedCopy? in
            if local.process.hasEnded { return ReceivedCopy.none }
            let copy = try await local.arrival()
            // The guest has run here and was paused afterwards.
            if copy == .received, stored.incoming == nil { return .running }
            return copy == .receiving ? nil : copy
        }
        if copy == nil { try Task.checkCancellation() }
        return copy ?? .receiving
    }

    func deliver(_ request: FrameDelivery) async throws(APIError) -> FrameReply {
        let found: IncomingMachine?
        do { found = try await arrival(of: request.migration) } catch { throw translate(error, while: "Delivering frames to \(name)") }
        guard let found else { throw error(.notFound, "\(node) has no record of migration \(request.migration).") }
        guard let flows = request.flows else { return await found.deliver(request) }
        do { try await found.importFlows(flows) } catch { throw translate(error, while: "Importing the firewall connections of \(name)") }
        return await found.frameReply
    }

    /// What a migration brought; nil when nothing of it is known.
    func state(of migration: UUID) async throws(APIError) -> IncomingState? {
        do { return try await arrival(of: migration)?.state } catch {
            throw translate(error, while: "Looking up the incoming VM of migration \(migration)")
        }
    }

    /// Post-copy whose link broke: opens a new port to go on through.
    func recover(_ migration: UUID) async throws(APIError) -> IncomingReady {
        do {
            guard let found = try await arrival(of: migration) else {
                throw error(.notFound, "\(node) has no record of migration \(migration).")
            }
            return try await found.listenAgain(on: migrationAddress, with: streams(of: found.local))
        } catch { throw translate(error, while: "Resuming post-copy") }
    }

    /// Also of a machine that runs here since a service before this one received it, and that may lack some of its memory.
    private func arrival(of migration: UUID) async throws -> IncomingMachine? {
        if let arrival, arrival.offer.migration == migration { return arrival }
        try await find()
        // A concurrent request may have adopted it meanwhile.
        if let arrival, arrival.offer.migration == migration { return arrival }
        return adoptedArrival(migration)
    }

    // MARK: What is not needed

    func discard(_ migration: UUID, because reason: String) async throws(APIError) {
        // It has run here since.
        guard source(of: migration) != nil else { return }
        try await withOperationLock(for: .step, within: .seconds(30), while: "Discarding \(name)") {
            guard source(of: migration) != nil else { return }
            let read = try await registry.read(stored.machine)
            guard read.owner == node else {
                logger.notice("discarded an incoming VM", metadata: ["vm": "\(name)", "reason": "\(reason)"])
                return await dropArrival()
            }
            // A machine of ours is thrown away only when post-copy left it without part of its memory, so that it cannot go on.
            guard let local, try await local.lacksMemory() else {
                throw error(.refused, "Cannot discard \(name) because \(node) owns it.")
            }
            try await loseMemory(local, because: reason)
        }
    }

    private func returnOwnership(_ current: OwnershipRecord, as theirs: OwnershipRecord) async throws -> OwnershipRecord {
        try await Requester.$reason.withValue("The migration to \(node) was rolled back.") {
            try await registry.outrank(current, with: theirs, of: stored.machine)
        }
    }

    /// Post-copy lost its source. What is here cannot go on; the machine stays ours, and its disk is whole.
    func loseMemory(_ local: LocalMachine, because reason: String) async throws {
        logger.error("the memory state of a VM was lost", metadata: ["vm": "\(name)", "reason": "\(reason)"])
        try update {
            $0.incoming = nil
            $0.shouldRun = false
        }
        try await endQEMU()
        show(
            .lost,
            note: "The memory state of the VM was lost during post-copy: \(reason) Its disks are intact. Start it with: "
                + "apus vm start \(name)")
    }

    /// Ends a half-received machine and forgets it; never one that this node owns.
    func dropArrival() async {
        guard stored.incoming != nil else { return }
        await arrival?.close()
        arrival = nil
        // Also one of a service before this one, which never ran the machine. What does not end now is forgotten when it has.
        do {
            try await endQEMU()
            try await forget()
        } catch { log("failed to remove the local state of an incoming VM", error, .error) }
    }

    /// Keeps the frame sockets of a machine that arrived until late frames have stopped coming.
    func retireArrival() async {
        guard let arrival, stored.incoming == nil else { return }
        if !arrival.local.process.hasEnded {
            // QEMU may have resumed the guest after the command timed out, or just before this service restarted.
            if !isMigrating { await arrival.noteRunning() }
            // Post-copy may have to be taken up again until the last page is here.
            guard await arrival.isQuiet, (try? await arrival.local.lacksMemory()) == false else { return }
        }
        await arrival.close()
        self.arrival = nil
    }
}
