import Glibc

/// Waits. A task that is cancelled goes on at once; loops find out by their condition.
///
/// - Returns: Whether all of the time has passed.
@discardableResult
public func pause(for duration: Duration) async -> Bool {
    do { try await Task.sleep(for: duration) } catch { return false }
    return true
}

/// Pauses a polling loop until the nearest quarter of a second on a clock that all loops share.
/// The process then wakes up once for all of them. Wakeups account for most of the CPU time of an idle service.
///
/// - Parameters:
///   - duration: At least a quarter of a second, unless there is a tolerance.
///   - tolerance: If the nearest quarter of a second is further away than this, the pause has the exact duration.
/// - Returns: False when the task was cancelled.
@discardableResult
public func pause(about duration: Duration, tolerance: Duration = .seconds(1)) async -> Bool {
    let (grid, exact) = (Duration.milliseconds(250), ContinuousClock.now + duration)
    let shared = sharedStart + grid * ((exact - sharedStart) / grid).rounded()
    let ticks = Inbox<Void>()
    let timer = SharedTimer(at: max(shared - exact, exact - shared) <= tolerance ? shared : exact) { ticks.finish() }
    defer { timer.cancel() }
    for await _ in ticks {}
    return !Task.isCancelled
}

/// 25 ms after a full second of the wall clock, which is when a node reads the storage heartbeats.
private let sharedStart = {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return ContinuousClock.now - .nanoseconds(time.tv_nsec) + .milliseconds(25)
}()

/// Returns when the task is cancelled.
public func waitForCancellation() async { for await _ in Inbox<Void>() {} }
