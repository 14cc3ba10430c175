import ClusterAPI
import MachineRules
import NodeContext

/// A bulk copy that an operation runs under the lock.
struct RunningCopy {
    let task: Task<Void, Never>
    /// Completes the sentence "The copy was canceled because …"; nil unless the controller has canceled it.
    var cancellation: String?
}

/// Runs and cancels bulk copies.
extension VMController {
    /// Runs the bulk copy of the lock's holder in a task that the caller and the admission rule can cancel.
    ///
    /// If the VM is running, a copy that only reads yields throughout. Other copies yield in `body` where that is safe.
    func copying<Value: Sendable>(
        as activity: VMActivity, _ body: nonisolated(nonsending) @escaping () async throws(APIError) -> Value
    ) async throws(APIError) -> Value {
        guard let turn = queue.lock.current else { preconditionFailure("The \(activity.noun) of \(name) does not hold the lock.") }
        var result = Result<Value, APIError>.failure(translate(CancellationError(), while: "Copying \(name)"))
        let task = Task {
            self.assertIsolated()
            do throws(APIError) { if !Task.isCancelled { result = .success(try await body()) } } catch { result = .failure(error) }
        }
        queue.copies[turn.id] = RunningCopy(task: task)
        queue.lock.setActivity(activity, turn)
        queue.lock.setYielding(activity.isReadOnlyCopy && local != nil, turn)
        // A conversion first applies pending changes to the disks.
        if activity != .conversion { allowReplication() }
        advanceQueue()
        await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
        // Nothing follows a read-only copy, so it need not get the lock back.
        if !activity.isReadOnlyCopy, await isStill(turn) { queue.lock.setActivity(turn.activity, turn) }
        if let reason = queue.copies.removeValue(forKey: turn.id)?.cancellation, case .failure = result {
            Job.current?.markCanceled()
            throw error(.refused, "The \(activity.noun) of \(name) was canceled because \(reason).")
        }
        return try result.get()
    }

    /// A running VM is replicated while its copy yields.
    func allowReplication() { if process == nil { queue.lock.allowReplication() } }

    /// Cancels the bulk copy if the rule says that `operation` does.
    func cancelCopy(for operation: VMOperation) {
        guard let copy = queue.lock.copy, operation.admission(during: copy.activity) == .cancel else { return }
        cancelCopy(because: "the VM is \(operation.progressText)")
    }

    /// Cancels the bulk copy, if there is one. The next operation or round of reconciliation removes what it leaves behind.
    func cancelCopy(because reason: String) {
        guard let copy = queue.lock.copy else { return }
        if queue.copies[copy.id]?.cancellation == nil { queue.copies[copy.id]?.cancellation = reason }
        queue.copies[copy.id]?.task.cancel()
        queue.lock.revokeCopy()
        wakeWaiters()
    }
}
