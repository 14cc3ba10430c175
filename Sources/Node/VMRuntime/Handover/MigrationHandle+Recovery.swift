import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import MigrationRules
import NodeClient
import NodeContext
import NodeStorage
import QMP
import VMMigration
import VMProcess

/// Recovery of a migration that a restart of the node service or an unreachable peer interrupted.
extension MigrationHandle {
    /// The service died while QEMU sent memory: the guest goes on here, the copy is thrown away.
    func cancelOrphan(_ local: LocalMachine) async throws {
        let transfer = transfer(of: local)
        try await transfer.cancel(isSwitchingOver: false)
        try await transfer.settle()
        show(nil, note: nil)
        if stored.shouldRun { try await local.run() }
        await closeOutgoing()
    }

    private func transfer(of local: LocalMachine) -> QEMUTransfer {
        QEMUTransfer(monitor: local.monitor, streams: streams(of: local), migration: stored.outgoing ?? UUID())
    }

    /// A migration left its machine here, and the service that led it died or could not tell the destination: what was received there is
    /// thrown away, and the history says what became of it. Until the destination answers it is tried again at every look.
    func closeOutgoing() async {
        guard let migration = stored.outgoing else { return }
        let runs = local != nil
        remember(
            .failed, owner: node, isRunning: runs,
            "The node service on \(node) stopped during the migration. "
                + "\(name) \(runs ? "runs on \(node) as before" : "remains assigned to \(node)").")
        if let destination = stored.destination, let peer = peers.client(of: destination, waiting: .seconds(1)) {
            do { try await peer.discardIncoming(migration, reason: "The VM remains on the source node.") } catch { return }
        }
        note {
            $0.outgoing = nil
            $0.destination = nil
        }
    }

    /// Records a migration whose source has failed, before that node forgets the VM. Only the destination knows whether the guest survived.
    func recordInterruptedMigration() async {
        guard let migration = stored.outgoing, tools.departures[migration] == nil else { return }
        // The outcome stays unknown if the destination does not respond, or if the guest might have rebooted after a failed post-copy.
        if stored.order?.postCopy == false, let destination = stored.destination, await hasResumed(migration, on: destination) {
            return remember(
                .completed, owner: destination, isRunning: true, "\(node) failed after the switchover. \(name) runs on \(destination).")
        }
        remember(
            .failed, owner: record?.owner ?? stored.destination ?? node, isRunning: false,
            "\(node) failed during the migration and no longer owns \(name). Check the VM with: apus vm show \(name)")
    }

    /// Whether the destination runs the guest. After a short outage of this node, it may still be waiting for the resume request.
    private func hasResumed(_ migration: UUID, on destination: NodeName) async -> Bool {
        guard let peer = peers.client(of: destination, waiting: .seconds(5)) else { return false }
        do {
            return try await poll(within: ResumeRequestWait.timeout * 2, every: .milliseconds(250)) { () -> IncomingState? in
                let state = try await peer.incomingState(migration)
                return state.phase == .received ? nil : state
            }?.phase == .running
        } catch {
            log("failed to read the outcome of a migration from its destination", error, .info)
            return false
        }
    }

    /// Adds a migration to the history whose runner could not do so.
    private func remember(_ outcome: MigrationOutcome, owner: NodeName, isRunning: Bool, _ message: String) {
        guard let migration = stored.outgoing, let order = stored.order, tools.departures.history.record(migration) == nil else { return }
        let began = stored.orderedAt ?? Date()
        tools.departures.note(
            MigrationRecord(
                id: migration, order: order, source: node, outcome: outcome, owner: owner, isRunning: isRunning, startedAt: began,
                totalMilliseconds: max(Date().timeIntervalSince(began), 0) * 1_000, message: message))
    }

    /// Everything was sent, nothing is written. If the destination still has it, go forward; else renew the ownership and go back.
    func finishOrRevert(_ local: LocalMachine) async throws {
        guard let record else { return }
        var state: IncomingState?
        if let migration = stored.outgoing, let destination = stored.destination, let peer = peers.client(of: destination) {
            state = try? await peer.incomingState(migration)
        }
        if try await local.condition() == .postCopySource, state?.phase != .received {
            // QEMU cannot go back from here (migration.json, postcopy-active): wait for the destination, or know that it has nothing.
            guard let state, state.phase == .failed || state.phase == .unknown else { return try await recoverPostCopy(local) }
            let reason =
                "The node service on \(node) stopped during post-copy, and the VM failed on "
                + "\(stored.destination.map { "\($0)" } ?? "the destination")."
            remember(
                .lost, owner: node, isRunning: false,
                "The memory state of \(name) was lost: \(reason) Its disks are intact. Start it again with: apus vm start \(name)")
            return try await loseMemory(local, because: reason)
        }
        // A migration that was told to have left the machine here is not finished after all: it only waited for quorum.
        let staysHere = stored.outgoing.flatMap { tools.departures.history.record($0) }?.owner == node
        if let destination = stored.destination, state?.phase == .received, !staysHere {
            if let obstacle = await storage.nfsObstacle(toMigrating: stored.machine) { throw error(.busy, obstacle) }
            let successor = OwnershipRecord(vmID: record.vmID, owner: destination, epoch: record.epoch + 1)
            let (machine, reason) = (stored.machine, [stored.order?.reason, "A restart of the node service interrupted this migration."])
            let write = await Requester.$reason.withValue(reason.compactMap(\.self).joined(separator: " ")) {
                await registry.handOver(machine, to: successor)
            }
            if case .written = write {
                // The next look finds a record that names the destination.
                logger.notice("completing a migration that a node service restart interrupted", metadata: ["vm": "\(name)"])
            }
            return
        }
        // A proposal of the previous service can still reach the log. The new epoch makes the log reject it.
        let now = try await registry.read(stored.machine)
        guard now.owner == node else { return }
        let ours = try await registry.outrank(
            now, with: OwnershipRecord(vmID: record.vmID, owner: node, epoch: now.epoch + 2), of: stored.machine)
        setRecord(ours)
        ranOn(under: ours)
        // An interrupted save also ends here. Its entry is in the log by now, or the new epoch rejects it.
        guard await logEntry?.savedState == nil else { return }
        if stored.shouldRun { try await local.run() }
        await closeOutgoing()
    }

    /// Connects post-copy again whose link broke after the service had ended that led it.
    func recoverPostCopy(_ local: LocalMachine) async throws {
        guard let migration = stored.outgoing, let destination = stored.destination,
            let peer = peers.client(of: destination, waiting: .seconds(5)),
            try await local.monitor.execute(.queryMigrate).status == .postcopyPaused
        else { return }
        let (transfer, order) = (transfer(of: local), stored.order ?? MigrationOrder(vm: name, destination: destination, kind: .live))
        do {
            try await transfer.recover(to: peer.recoverIncoming(migration), for: order, from: folder)
            _ = try await transfer.hasRecovered(within: SourceRunner.recoveryPatience)
        } catch { log("post-copy has not recovered yet", error, .info) }
    }

    /// Another node owns it. What stands here is the only copy until that node says that it runs.
    func askOwner(_ local: LocalMachine) async throws {
        guard let record else { return }
        if let migration = stored.outgoing, let peer = peers.client(of: record.owner) {
            do {
                let reply = try await peer.resumeIncoming(ResumeRequest(migration: migration, epoch: record.epoch, frames: []))
                if let epoch = reply.returnedEpoch {
                    ranOn(under: epoch)
                    if stored.shouldRun { try await local.run() }
                    return
                }
            } catch let error as APIError where error.code == .refused {
                logger.info(
                    "the owner no longer needs the local copy of the VM", metadata: ["vm": "\(name)", "reason": "\(error.message)"])
            } catch {
                show(
                    nil,
                    note: "\(record.owner) owns the VM and does not respond. This node keeps the migration state until the owner responds.")
                return
            }
            remember(
                .completed, owner: record.owner, isRunning: true,
                "The node service on \(node) stopped during the migration and completed it after restarting. "
                    + "\(name) is running on \(record.owner)."
            )
        }
        try await endQEMU()
        if stored.outgoing == nil { recordEvent(name, "\(name) was powered off on \(node). \(record.owner) owns the VM.", .warning) }
        try await forget()
    }

    func runReceived() async throws {
        guard let expected = stored.incoming, let machine = arrival ?? adoptedArrival(expected.migration) else { return }
        let isOnline = await registry.view.map { view in view.standing.ring.contains { view.state.nodes[$0]?.name == expected.source } }
        guard await machine.mayResumeWithoutRequest(isSourceOnline: isOnline ?? true) else { return }
        if await !machine.tpm.switchToVolume() { await TPMTransfer.settleTPM(self, machine.local) }
        _ = try await machine.run(frames: [])
        becomeOwner()
        logger.notice("resumed an incoming VM that this node owns", metadata: ["vm": "\(name)"])
    }

    /// Drops what was received when the source says so, or when its record has moved on.
    func awaitSource() async throws {
        guard let expected = stored.incoming, let record else { return }
        let isAbandoned = arrival == nil && local == nil
        if record.epoch > expected.epoch || isAbandoned { await dropArrival() }
    }
}
