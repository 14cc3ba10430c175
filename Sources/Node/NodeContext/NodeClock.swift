import ClusterModel
import Executors
import Foundation
import Watchdog

/// The source of time for components that tests run without waiting. Its monotonic time is on the scale of ``BootClock``.
package protocol NodeClock: WaitClock {
    /// The time of day, which can jump.
    var wallTime: WallTime { get }
}

/// The clocks of the host.
package struct SystemClock: NodeClock {
    package init() {}
    package var now: Duration { BootClock.now }
    package var wallTime: WallTime { WallTime(Date()) }
    package func sleep(for duration: Duration) async -> Bool { await pause(for: duration) }
    package func sleep(about duration: Duration) async -> Bool { await pause(about: duration) }
    package func startTimer(after delay: Duration, _ action: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        MonotonicClock().startTimer(after: delay, action)
    }
}
