import Glibc

/// Reads a value now, after each interval, and once more at the deadline, until it is not nil. The closure runs on the caller's actor.
///
/// Use ``Broadcast`` instead if the owner of the state can signal its changes.
///
/// - Parameters:
///   - limit: nil only for work that runs until it ends or is canceled.
///   - interval: Evaluated after each attempt, so it can grow.
/// - Returns: nil after the deadline, or if the task was canceled.
@_disfavoredOverload
public nonisolated(nonsending) func poll<Value, Failure>(
    within limit: Duration?, every interval: @autoclosure () -> Duration, clock: any WaitClock = MonotonicClock(),
    for value: nonisolated(nonsending) () async throws(Failure) -> Value?
) async throws(Failure) -> Value? {
    let deadline = limit.map { clock.now + $0 }
    while true {
        if let value = try await value() { return value }
        let remaining = deadline.map { $0 - clock.now }
        if let remaining, remaining <= .zero { return nil }
        let delay = interval()
        guard await clock.sleep(for: min(delay, remaining ?? delay)) else { return nil }
    }
}

/// Polls a condition.
///
/// - Returns: Whether it became true. False after the deadline, or if the task was canceled.
@discardableResult
public nonisolated(nonsending) func poll<Failure>(
    within limit: Duration?, every interval: @autoclosure () -> Duration, clock: any WaitClock = MonotonicClock(),
    until condition: nonisolated(nonsending) () async throws(Failure) -> Bool
) async throws(Failure) -> Bool {
    try await poll(
        within: limit, every: interval(), clock: clock, for: { () async throws(Failure) -> Bool? in try await condition() ? true : nil })
        ?? false
}

/// Polls for a value.
///
/// - Throws: `timeout` after the deadline, `CancellationError`, or the closure's error.
@_disfavoredOverload
public nonisolated(nonsending) func poll<Value>(
    within limit: Duration, every interval: Duration, clock: any WaitClock = MonotonicClock(), else timeout: @autoclosure () -> any Error,
    for value: nonisolated(nonsending) () async throws -> Value?
) async throws -> Value {
    if let value = try await poll(within: limit, every: interval, clock: clock, for: value) { return value }
    try Task.checkCancellation()
    throw timeout()
}

/// Polls a condition.
///
/// - Throws: `timeout` after the deadline, `CancellationError`, or the closure's error.
public nonisolated(nonsending) func poll(
    within limit: Duration, every interval: Duration, clock: any WaitClock = MonotonicClock(), else timeout: @autoclosure () -> any Error,
    until condition: nonisolated(nonsending) () async throws -> Bool
) async throws {
    if try await poll(within: limit, every: interval, clock: clock, until: condition) { return }
    try Task.checkCancellation()
    throw timeout()
}

/// Polls on a thread that may block, such as that of ``runBlocking(within:clock:_:)``. It tries at least once, and never after the deadline.
///
/// - Returns: nil after the deadline.
public func pollBlocking<Value, Failure>(
    until deadline: ContinuousClock.Instant, every interval: Duration, for value: () throws(Failure) -> Value?
) throws(Failure) -> Value? {
    repeat {
        if let value = try value() { return value }
        usleep(UInt32(clamping: Int(interval / .microseconds(1))))
    } while .now < deadline
    return nil
}

/// Repeats an operation while it fails with a transient error.
///
/// - Throws: The first error that is not transient. After the deadline or a cancellation, the last error.
public nonisolated(nonsending) func retry<Value, Failure>(
    within limit: Duration?, every interval: @autoclosure () -> Duration, clock: any WaitClock = MonotonicClock(),
    _ operation: nonisolated(nonsending) () async throws(Failure) -> Value, if isTransient: (Failure) -> Bool = { _ in true }
) async throws(Failure) -> Value {
    var last: Result<Value, Failure>!
    await poll(within: limit, every: interval(), clock: clock) { () async -> Bool in
        last = await Result(of: operation)
        if case .failure(let error) = last { return !isTransient(error) }
        return true
    }
    return try last.get()
}

/// The rounds of a periodic background task, until it is canceled. Each interval begins when the previous round has ended.
///
/// Intervals of a quarter of a second or more are rounded to a tick that all tasks share, so that the process wakes up once for all of them.
///
/// - Parameters:
///   - startsNow: Whether the first round begins at once, or after one interval.
///   - isExact: Disables the rounding.
public func ticks(
    every interval: Duration, startsNow: Bool = false, isExact: Bool = false, clock: any WaitClock = MonotonicClock()
) -> Ticks {
    Ticks(interval: interval, isExact: isExact || interval < .milliseconds(250), clock: clock, isDue: startsNow)
}

/// The sequence that ``ticks(every:startsNow:isExact:clock:)`` returns.
public struct Ticks: AsyncSequence, AsyncIteratorProtocol, Sendable {
    public typealias Failure = Never
    fileprivate let interval: Duration
    fileprivate let isExact: Bool
    fileprivate let clock: any WaitClock
    fileprivate var isDue: Bool

    public func makeAsyncIterator() -> Ticks { self }

    public mutating func next(isolation actor: isolated (any Actor)?) async -> Void? {
        if isDue {
            isDue = false
            return Task.isCancelled ? nil : ()
        }
        let hasSlept = isExact ? await clock.sleep(for: interval) : await clock.sleep(about: interval)
        return hasSlept ? () : nil
    }

    public mutating func next() async -> Void? { await next(isolation: nil) }
}
