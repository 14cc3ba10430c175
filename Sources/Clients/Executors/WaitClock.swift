/// The source of time for waits. A test can pass a clock that it advances itself.
public protocol WaitClock: Sendable {
    /// Monotonic time since an arbitrary instant.
    var now: Duration { get }
    /// Waits. Returns false if the task was canceled.
    func sleep(for duration: Duration) async -> Bool
    /// Waits for the next round of a periodic task. The wakeups of all such tasks are aligned to save CPU time.
    func sleep(about duration: Duration) async -> Bool
    /// Runs an action once after a delay. The action must not block.
    ///
    /// - Returns: A function that stops the timer.
    func startTimer(after delay: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void
}

extension WaitClock {
    /// Runs the timer in a task that sleeps on this clock.
    public func startTimer(after delay: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        let task = Task { if await sleep(for: delay) { action() } }
        return { task.cancel() }
    }
}

/// The host's monotonic clock, which is the default for all waits.
public struct MonotonicClock: WaitClock {
    private static let start = ContinuousClock.now

    /// All instances show the same time.
    public init() {}

    public var now: Duration { Self.start.duration(to: .now) }
    public func sleep(for duration: Duration) async -> Bool { await pause(for: duration) }
    public func sleep(about duration: Duration) async -> Bool { await pause(about: duration) }

    public func startTimer(after delay: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        let timer = SharedTimer(at: .now + delay, action)
        return { timer.cancel() }
    }
}
