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
/// - Parameter startsInline: Runs the operation on the caller's thread until it first suspends, which saves a wakeup if it never does.
/// - Returns: nil after the timeout. If the caller is canceled, the operation decides the result.
@discardableResult
public nonisolated(nonsending) func withTimeout<Value: Sendable, Failure>(
    _ limit: Duration, clock: any WaitClock = MonotonicClock(), startsInline: Bool = false,
    _ operation: @escaping @Sendable () async throws(Failure) -> Value
) async throws(Failure) -> Value? {
    let result: Result<Value, Failure>? = await withTaskGroup(of: Result<Value, Failure>.self) { group in
        defer { group.cancelAll() }
        let end: Void? = await firstResult(within: limit, clock: clock) { finish in
            let child: @Sendable () async -> Result<Value, Failure> = {
                defer { finish(()) }
                do throws(Failure) { return .success(try await operation()) } catch { return .failure(error) }
            }
            if startsInline { group.addImmediateTask(operation: child) } else { group.addTask(operation: child) }
        }
        return end != nil || Task.isCancelled ? await group.next() : nil
    }
    return try result?.get()
}

/// Runs an operation in a child task, and treats a timeout as an error.
///
/// - Throws: `timeout`, or the operation's error.
public nonisolated(nonsending) func withTimeout<Value: Sendable>(
    _ limit: Duration, clock: any WaitClock = MonotonicClock(), else timeout: @autoclosure () -> any Error,
    _ operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    guard let value = try await withTimeout(limit, clock: clock, operation) else { throw timeout() }
    return value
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
