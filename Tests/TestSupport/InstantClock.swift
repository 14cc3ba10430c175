import Executors
import Synchronization

/// A clock on which a sleep takes no real time.
public final class InstantClock: WaitClock {
    private let time = Mutex(Duration.zero)

    /// Starts at zero.
    public init() {}

    public var now: Duration { time.withLock { $0 } }
    public func sleep(about duration: Duration) async -> Bool { await sleep(for: duration) }
    public func sleep(for duration: Duration) async -> Bool {
        time.withLock { $0 += duration }
        return !Task.isCancelled
    }
}
