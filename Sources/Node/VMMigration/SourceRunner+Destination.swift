import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MigrationRules
import NodeContext
import QEMU
import VMProcess

/// The requests to the destination after the memory transfer, and the wait for its failover.
extension SourceRunner {
    func confirmReceived() async {
        await poll(within: timeouts.stalled, every: .milliseconds(5)) { await (try? tools.peer.incomingState(id))?.phase == .received }
    }

    /// Returns when the destination has answered, or is known to have been lost.
    func resumeDestination(_ epoch: UInt64) async { await untilSucceeded(after: epoch) { await self.orderToRun(epoch) } }

    func untilSucceeded(after epoch: UInt64, _ order: @escaping @Sendable () async -> Void) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask(operation: order)
            group.addTask { await self.awaitSuccessor(after: epoch) }
            await group.next()
            group.cancelAll()
        }
    }

    /// Returns when the destination was fenced and its machine given to another node. Its guest may have run before, so what is here is older than
    /// the disk: the new owner boots it.
    private func awaitSuccessor(after epoch: UInt64) async {
        // The first read must not compete with the switchover.
        guard await pause(for: .milliseconds(500)) else { return }
        let successor = await poll(within: nil, every: .milliseconds(500)) { () async -> NodeName? in
            guard let record = try? await tools.ownership.readToLeave(local.machine), record.epoch > epoch else { return nil }
            // A destination that returns the VM changes the owner before it replies. Its reply says whether the guest can resume here.
            if record.owner == tools.node, await tools.ownership.wasReturned(local.machine, by: order.destination, after: epoch) {
                return nil
            }
            return record.owner
        }
        if let successor { tell(.failedOver(to: successor)) }
    }

    /// Repeats the order until the destination answers: it owns the machine, and what to do with ours is its to say.
    private func orderToRun(_ epoch: UInt64) async {
        await tools.pausePoint.wait(at: "resuming")
        guard !Task.isCancelled else { return }
        let reply = await poll(within: timeouts.resuming, every: .milliseconds(200)) { await requestResume(epoch) }
        if let reply { return tell(reply) }
        if !Task.isCancelled { tell(.destinationGone(returnedEpoch: nil, "\(order.destination) owns the VM and does not respond.")) }
    }

    /// Sends one request to resume. Returns nil if the destination does not respond.
    private func requestResume(_ epoch: UInt64) async -> SourceFact? {
        let lastFlows = await flows?.finish()
        let first = await switchover.frames.firstBatch(cut: switchover.cut)
        do {
            var request = ResumeRequest(migration: id, epoch: epoch, frames: first)
            request.flows = lastFlows
            let reply = try await tools.peer.resumeIncoming(request)
            if let returned = reply.returnedEpoch {
                return .destinationGone(returnedEpoch: returned, "QEMU exited on the destination before the VM resumed there.")
            }
            switchover.noteResumed()
            await switchover.frames.begin(cut: switchover.cut, sent: first.count, reply: reply)
            await flows?.noteGuestResumed()
            return .destinationRuns
        } catch  where error.code == .refused {
            // It may have read the log, or the record, and gone on by itself.
            guard await destinationRuns(epoch) else { return .destinationGone(returnedEpoch: nil, error.message) }
            await switchover.frames.begin(cut: switchover.cut, sent: first.count, reply: nil)
            return .destinationRuns
        } catch {
            publish("\(order.destination) owns \(order.vm) and does not respond. Retrying. (\(error.message))")
            return nil
        }
    }

    private func destinationRuns(_ epoch: UInt64) async -> Bool {
        guard let theirs = try? await tools.peer.ownMachine(order.vm) else { return false }
        return theirs.owner == order.destination && theirs.epoch >= epoch && theirs.state == .running
    }

    func recoverPostCopy() async {
        // A link that breaks again while it is taken up again is seen by the loop that is at it.
        guard !transfer.isRecovering else { return }
        transfer.isRecovering = true
        defer { transfer.isRecovering = false }
        publish("The migration link failed during post-copy. Trying to recover.")
        await poll(within: nil, every: .milliseconds(500)) {
            guard !Task.isCancelled, rules.phase == .postCopy else { return true }
            do {
                let ready = try await tools.peer.recoverIncoming(id)
                try await transfer.recover(to: ready, for: order, from: local.process.folder)
                if try await transfer.hasRecovered(within: Self.recoveryPatience) { return true }
                tools.logger.info(
                    "post-copy has not recovered yet: the destination did not accept the connection", metadata: ["id": "\(id)"])
            } catch {
                if let state = try? await tools.peerWithShortTimeout.incomingState(id), state.phase == .failed || state.phase == .unknown {
                    tell(.destinationLost("QEMU on \(order.destination) exited before it received all memory."))
                    return true
                }
                tools.logger.info("post-copy has not recovered yet", metadata: ["id": "\(id)", "error": "\(error)"])
            }
            return false
        }
    }

    /// How long a new connection may take until memory flows again; then another one is made.
    package static let recoveryPatience = Duration.seconds(8)

    func discardDestination() async {
        do {
            try await tools.peerWithShortTimeout.discardIncoming(id, reason: "The VM remains on the source node.")
        } catch {
            // The supervisor tells it again until it has heard.
            tools.logger.warning("failed to request that the destination discard its copy", metadata: ["id": "\(id)", "error": "\(error)"])
        }
    }
}
