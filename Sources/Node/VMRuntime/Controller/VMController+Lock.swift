import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MachineRules
import NodeContext
import QEMU
import VMProcess

/// The ``OperationLock`` of a VM, and the tasks that wait for it.
struct LockQueue {
    var lock = OperationLock()
    /// Told true when their turn begins, and false when they have waited long enough.
    var waiting: [OperationLock.Turn.ID: CheckedContinuation<Bool, Never>] = [:]
    /// Whoever copies the machine, and has to wait until the node has looked after it.
    var copier: CheckedContinuation<Void, Never>?
    var began: [OperationLock.Turn.ID: Duration] = [:]
}

/// One thing at a time is done to a machine. A migration has its turn only until it is under way; see ``VMController/isMigrating``.
extension VMController {
    /// Acquires the lock, refreshes the state of the VM, and runs `body`.
    ///
    /// - Parameter patience: How long to wait for the lock.
    /// - Throws: The error of `body`, or an error if the wait times out or the VM has left this node.
    func withOperationLock<Result>(
        for purpose: OperationLock.Purpose, within patience: Duration,
        _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        let turn = try await take(purpose, within: patience)
        defer { end(turn) }
        try await prepare(for: purpose)
        return try await body()
    }

    /// Joins the roster, and has the first turn: nobody else does anything to the machine before `body` is done.
    ///
    /// - Throws: What `body` throws; or that there is a machine of its name already.
    func enter<Result>(
        for purpose: OperationLock.Purpose, _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        let (turn, _) = queue.lock.ask(for: purpose)
        queue.began[turn.id] = clock.now
        defer { end(turn) }
        guard roster.add(self, as: name) else { throw error(.refused, "\(node) already has a VM named \(name).") }
        return try await body()
    }

    /// The same as ``withOperationLock(for:within:_:)`` for what can as well be done later.
    ///
    /// - Returns: Whether it was done; not while it is somebody else's turn, except as of ``OperationLock/copy``.
    @discardableResult
    func ifFree(for purpose: OperationLock.Purpose, _ body: nonisolated(nonsending) () async -> Void) async -> Bool {
        guard !isForgotten, let turn = queue.lock.takeIfFree(for: purpose) else { return false }
        roster.activate([name])
        queue.began[turn.id] = clock.now
        let before = local
        await body()
        // What is copied is one QEMU's.
        if local !== before { queue.lock.endCopy() }
        end(turn)
        return true
    }

    /// Nobody does anything to it, except that the node looks after it: that takes seconds where its QEMU does not answer.
    var isUndisturbed: Bool { queue.lock.isFree || queue.lock.current?.purpose == .reconcile }

    /// Waits for something outside. What ends the machine may have its turn meanwhile.
    ///
    /// - Returns: nil when that happened: then nothing more may be done to the machine.
    func yielding<Result, Failure: Error>(
        _ wait: nonisolated(nonsending) () async throws(Failure) -> Result
    ) async throws(Failure) -> Result? {
        guard let turn = queue.lock.current else { return nil }
        queue.lock.setYielding(true, turn)
        admit()
        defer { queue.lock.setYielding(false, turn) }
        do throws(Failure) {
            let result = try await wait()
            return await isStill(turn) ? result : nil
        } catch {
            if await !isStill(turn) { return nil }
            throw error
        }
    }

    /// Whether somebody was not overtaken. Who looks after the machine beside a copy is let come to an end first.
    private func isStill(_ turn: OperationLock.Turn) async -> Bool {
        while queue.lock.has(turn) == nil { await withCheckedContinuation { queue.copier = $0 } }
        return queue.lock.has(turn) == true
    }

    private func take(_ purpose: OperationLock.Purpose, within patience: Duration) async throws(APIError) -> OperationLock.Turn {
        roster.activate([name])
        let (turn, begins) = queue.lock.ask(for: purpose, isStuck: isStuck)
        queue.began[turn.id] = clock.now
        if !begins, await !waits(turn, within: patience) {
            queue.began[turn.id] = nil
            if Task.isCancelled { throw translate(CancellationError(), while: "Waiting for \(name)") }
            throw error(.refused, refusal)
        }
        wakeCopier()
        guard !isForgotten else {
            end(turn)
            throw error(.notFound, "VM \(name) is no longer on \(node).")
        }
        return turn
    }

    /// - Returns: Whether the turn has begun.
    private func waits(_ turn: OperationLock.Turn, within patience: Duration) async -> Bool {
        let timer = Task { if await pause(for: patience) { self.giveUp(turn) } }
        defer { timer.cancel() }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { queue.waiting[turn.id] = $0 }
        } onCancel: {
            Task { await self.giveUp(turn) }
        }
    }

    private func giveUp(_ turn: OperationLock.Turn) {
        guard let waiter = queue.waiting.removeValue(forKey: turn.id) else { return }
        queue.lock.giveUp(turn)
        waiter.resume(returning: false)
    }

    private func end(_ turn: OperationLock.Turn) {
        queue.began[turn.id] = nil
        queue.lock.end(turn)
        if turn.purpose != .reconcile { since.nextRound = clock.now }
        admit()
        wakeCopier()
    }

    private func admit() {
        while let next = queue.lock.next(isStuck: isStuck) {
            queue.began[next.id] = clock.now
            queue.waiting.removeValue(forKey: next.id)?.resume(returning: true)
        }
    }

    private func wakeCopier() {
        queue.copier?.resume()
        queue.copier = nil
    }

    /// A guest whose disk refuses what it writes stands still until it is elsewhere.
    private var isStuck: Bool { since.refusedDisk != nil }

    /// For whoever waited in vain.
    private var refusal: String {
        guard let other = queue.lock.copy ?? queue.lock.current else { return "\(name) is busy on \(node). Try again." }
        let what =
            switch other.purpose {
            case .create: "is being created"
            case .start: "is being started"
            case .shutDown: "is being shut down"
            case .end, .endForQuorum: "is being powered off"
            case .move: "is being prepared for migration"
            case .delete: "is being deleted"
            case .change: "is being changed"
            case .copy: "is being copied"
            case .reconcile: "is being reconciled"
            case .receive: "is being received in a migration"
            case .discard: "is being cleaned up"
            }
        let seconds = queue.began[other.id].map { (clock.now - $0).components.seconds } ?? 0
        let advice =
            switch other.purpose {
            case .shutDown: "Wait, or power it off with: apus vm stop \(name) --force"
            case .copy:
                "Try again when the operation has finished. If it is a backup, you can cancel the backup with: "
                    + "apus vm backup \(name) --cancel"
            default: "Try again when the operation has finished."
            }
        return "\(name) \(what) on \(node) (for \(seconds) s so far). \(advice)"
    }

    /// What is so now: a QEMU that has ended is gone, and one from before a restart of this service is found again.
    private func prepare(for purpose: OperationLock.Purpose) async throws(APIError) {
        if let ended = local, ended.process.hasEnded {
            rest.note = await clearAway(ended)
            local = nil
        }
        guard purpose.isRequest else { return }
        // Other requests would also clear away the export of a replication cycle.
        if isMovingBetweenSites, !purpose.overtakes {
            throw error(.refused, "\(name) is being moved between sites. Wait, or run at its source: apus vm migrate \(name) --cancel")
        }
        if [.change, .delete].contains(purpose) { copies.revision += 1 }
        // Whoever ends it needs no monitor, and must not wait for one that does not answer.
        if !purpose.overtakes, local == nil {
            await adopt()
            if let local {
                try? await settleState(local)
            } else if let process = unreachableProcess {
                throw error(.refused, silence(of: process))
            }
        }
        guard stored.incoming == nil, isHere else {
            throw error(.refused, "\(name) is being transferred to another node. Try again in a moment.")
        }
        if [.move, .change, .copy].contains(purpose), let refusal = LiveRestore.restoringRefusal(self) { throw error(.refused, refusal) }
        if [.move, .change, .copy].contains(purpose), let local { try await requireActiveDisks(local) }
        if !purpose.overtakes, let local {
            do { try await local.clearAwayCopies() } catch { throw translate(error, while: "Cleaning up a disk copy of \(name)") }
        }
    }
}
