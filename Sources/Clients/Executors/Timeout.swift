import Foundation

/// Starts work and waits for the first value that it reports. All other timeouts are built on this function.
///
/// The work continues after a timeout or a cancellation, and its result is discarded.
///
/// - Parameter limit: nil waits until the task is canceled.
/// - Returns: nil after the timeout, or if the task was canceled.
public nonisolated(nonsending) func firstResult<Value: Sendable>(
    within limit: Duration?, clock: any WaitClock = MonotonicClock(), of start: (_ finish: @escaping @Sendable (Value) -> Void) -> Void
) async -> Value? {
    let results = Inbox<Value>()
    start { results.put($0) }
    let stopTimer = limit.map { clock.startTimer(after: $0) { results.finish() } }
    defer { stopTimer?() }
    for await result in results { return result }
    return nil
}

/// Runs an operation in a child task. After the timeout, it cancels the operation and waits for it to end.
///
/// - Throws: `timeout`, or the operation's error. If the caller is canceled, the operation decides the result.
public nonisolated(nonsending) func withTimeout<Value: Sendable>(
    _ limit: Duration, clock: any WaitClock = MonotonicClock(), else timeout: @autoclosure () -> any Error,
    _ operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value.self) { group in
        let end: Void? = await firstResult(within: limit, clock: clock) { finish in
            group.addTask {
                defer { finish(()) }
                return try await operation()
            }
        }
        guard end != nil || Task.isCancelled, let value = try await group.next() else { throw timeout() }
        return value
    }
}

/// Runs a blocking call on a thread of its own. The call continues after a timeout or a cancellation, because nothing can interrupt it.
///
/// - Parameter limit: nil waits until the task is canceled.
/// - Returns: nil after the timeout, or if the task was canceled.
public nonisolated(nonsending) func runBlocking<Value: Sendable, Failure>(
    within limit: Duration?, clock: any WaitClock = MonotonicClock(), _ call: @escaping @Sendable () throws(Failure) -> Value
) async throws(Failure) -> Value? {
    let result: Result<Value, Failure>? = await firstResult(within: limit, clock: clock) { finish in
        Thread.detachNewThread { finish(Result(catching: call)) }
    }
    return try result?.get()
}

extension Task where Failure == Never {
    /// Waits for the task's value. The task continues after the deadline or the caller's cancellation.
    ///
    /// - Returns: nil after the deadline, or if the caller was canceled.
    public func value(until end: ContinuousClock.Instant? = nil) async -> Success? {
        await firstResult(within: end.map { $0 - .now }) { finish in Task<Void, Never> { finish(await self.value) } }
    }
}
