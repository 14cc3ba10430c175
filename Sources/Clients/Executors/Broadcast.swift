import Synchronization

/// Notifies any number of tasks that something has changed. It replaces a loop that polls for a condition.
///
/// Change the state first, and then call ``signal()``. A waiter is registered before it reads the state, so it misses no change.
public final class Broadcast: Sendable {
    private let waiters = Mutex<[Inbox<Void>]>([])

    public init() {}

    /// Makes all waiters evaluate their condition again. It never blocks, and wakes no thread if no task waits.
    public func signal() { for waiter in waiters.withLock({ $0 }) { waiter.put(()) } }

    /// Evaluates a condition now and after each signal. The condition runs on the caller's actor.
    ///
    /// - Parameter timeout: nil only for work that runs until it ends or is canceled.
    /// - Returns: Whether the condition became true. False after the timeout, or if the task was canceled.
    @discardableResult
    public nonisolated(nonsending) func wait<Failure>(
        within timeout: Duration?, clock: any WaitClock = MonotonicClock(),
        until condition: nonisolated(nonsending) () async throws(Failure) -> Bool
    ) async throws(Failure) -> Bool {
        let signals = Inbox<Void>(keepsLast: true)
        waiters.withLock { $0.append(signals) }
        defer { waiters.withLock { $0.removeAll { $0 === signals } } }
        if try await condition() { return true }
        let stopTimer = timeout.map { clock.startTimer(after: $0) { signals.finish() } }
        defer { stopTimer?() }
        for await _ in signals where try await condition() { return true }
        return false
    }
}
