import ClusterAPI
import ClusterModel
import Executors
import MachineRules
import NodeContext

/// The ``OperationLock`` of a VM, and the tasks that wait for it.
struct LockQueue {
    var lock = OperationLock()
    /// Each function wakes the task whose turn has begun.
    var waiting: [OperationLock.Turn.ID: @Sendable (()) -> Void] = [:]
    /// Whoever copies the machine, and has to wait until the node has looked after it.
    var copier: CheckedContinuation<Void, Never>?
    var copies: [OperationLock.Turn.ID: RunningCopy] = [:]
    var began: [OperationLock.Turn.ID: Duration] = [:]
}

/// One thing at a time is done to a machine. A migration has its turn only until it is under way; see ``VMController/isMigrating``.
extension VMController {
    /// Acquires the lock, refreshes the state of the VM, and runs `body`.
    ///
    /// - Parameter patience: How long to wait for the lock.
    /// - Throws: The error of `body`, or an error if the wait times out or the VM has left this node.
    func withOperationLock<Result>(
        for operation: VMOperation, within patience: Duration,
        _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        await cancelMigration(for: operation, within: patience)
        let turn = try await take(operation, within: patience)
        defer { end(turn) }
        try await admit(operation)
        return try await body()
    }

    /// Joins the roster, and has the first turn: nobody else does anything to the machine before `body` is done.
    ///
    /// - Throws: What `body` throws; or that there is a machine of its name already.
    func enter<Result>(
        for operation: VMOperation, _ body: nonisolated(nonsending) () async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        let (turn, _) = queue.lock.ask(for: operation)
        queue.began[turn.id] = clock.now
        defer { end(turn) }
        guard roster.add(self, as: name) else { throw error(.refused, "\(node) already has a VM named \(name).") }
        return try await body()
    }

    /// The same as ``withOperationLock(for:within:_:)`` for what can as well be done later.
    ///
    /// - Returns: nil if the admission rule makes the operation wait.
    @discardableResult
    func ifFree<Result, Failure>(
        for operation: VMOperation, _ body: nonisolated(nonsending) () async throws(Failure) -> Result
    ) async throws(Failure) -> Result? {
        guard !isForgotten, !localConditions.contains(where: { operation.admission(during: $0) == .wait }),
            let turn = queue.lock.takeIfFree(for: operation)
        else { return nil }
        roster.activate([name])
        queue.began[turn.id] = clock.now
        defer { end(turn) }
        return try await body()
    }

    /// Nobody does anything to it, except that the node looks after it: that takes seconds where its QEMU does not answer.
    var isUndisturbed: Bool { queue.lock.isFree || queue.lock.current?.operation.isPeriodic == true && queue.lock.copy == nil }

    /// Waits for something outside. What ends the machine may have its turn meanwhile.
    ///
    /// - Returns: nil when that happened: then nothing more may be done to the machine.
    func yielding<Result, Failure: Error>(
        _ wait: nonisolated(nonsending) () async throws(Failure) -> Result
    ) async throws(Failure) -> Result? {
        guard let turn = queue.lock.current else { return nil }
        queue.lock.setYielding(true, turn)
        advanceQueue()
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
    func isStill(_ turn: OperationLock.Turn) async -> Bool {
        while queue.lock.has(turn) == nil { await withCheckedContinuation { queue.copier = $0 } }
        return queue.lock.has(turn) == true
    }

    private func take(_ operation: VMOperation, within patience: Duration) async throws(APIError) -> OperationLock.Turn {
        roster.activate([name])
        let (turn, begins) = queue.lock.ask(for: operation)
        queue.began[turn.id] = clock.now
        // A drain asks again, and must not hold up the other VMs meanwhile.
        let patience = operation == .drain && queue.lock.copy != nil && queue.lock.canceler == nil ? .zero : patience
        if !begins, await !waits(turn, within: patience) {
            queue.began[turn.id] = nil
            if Task.isCancelled { throw translate(CancellationError(), while: "Waiting for \(name)") }
            throw error(.refused, refusal(of: operation))
        }
        guard !isForgotten else {
            end(turn)
            throw error(.notFound, "VM \(name) is no longer on \(node).")
        }
        return turn
    }

    /// - Returns: Whether the turn has begun.
    private func waits(_ turn: OperationLock.Turn, within patience: Duration) async -> Bool {
        let _: Void? = await firstResult(within: patience) { wake in
            queue.waiting[turn.id] = wake
            advanceQueue()
        }
        // The turn can also begin between the timeout and this line.
        guard queue.waiting.removeValue(forKey: turn.id) != nil else { return true }
        queue.lock.giveUp(turn)
        return false
    }

    private func end(_ turn: OperationLock.Turn) {
        queue.began[turn.id] = nil
        queue.lock.end(turn)
        if !turn.operation.isPeriodic { since.nextRound = clock.now }
        advanceQueue()
    }

    /// Cancels the bulk copy if a waiting operation requires that, and begins the operations that may begin.
    func advanceQueue() {
        if let operation = queue.lock.canceler { cancelCopy(for: operation) } else { wakeWaiters() }
    }

    func wakeWaiters() {
        while let next = queue.lock.next() {
            queue.began[next.id] = clock.now
            queue.waiting.removeValue(forKey: next.id)?(())
        }
        queue.copier?.resume()
        queue.copier = nil
    }

    /// The error for an operation whose wait has timed out.
    private func refusal(of operation: VMOperation) -> String {
        if let copy = queue.lock.copy { return copy.activity.obstacle(to: operation, on: name) }
        guard let other = queue.lock.current else { return "\(name) is busy on \(node). Try again." }
        let seconds = queue.began[other.id].map { (clock.now - $0).components.seconds } ?? 0
        let advice =
            [.shutDown, .restart].contains(other.operation)
            ? "Wait, or power it off with: apus vm stop \(name) --force" : "Try again when the operation has finished."
        return "\(name) is \(other.operation.progressText) on \(node) (for \(seconds) s so far). \(advice)"
    }
}
