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
/// - Parameter duration: At least a quarter of a second.
/// - Returns: False when the task was cancelled.
@discardableResult
public func pause(about duration: Duration) async -> Bool {
    let grid = Duration.milliseconds(250)
    let beats = ((ContinuousClock.now - sharedStart + duration) / grid).rounded()
    let ticks = Inbox<Void>()
    let timer = SharedTimer(at: sharedStart + grid * beats) { ticks.finish() }
    defer { timer.cancel() }
    for await _ in ticks {}
    return !Task.isCancelled
}
private let sharedStart = ContinuousClock.now

/// Returns when the task is cancelled.
public func waitForCancellation() async { for await _ in Inbox<Void>() {} }
