import ClusterModel
import Executors
import Foundation
import Watchdog

/// The source of time for components that tests run without waiting.
package protocol NodeClock: Sendable {
    /// Monotonic time, on the scale of ``BootClock``.
    var now: Duration { get }
    /// The time of day, which can jump.
    var wallTime: WallTime { get }
    /// Waits. Returns false if the task was canceled.
    func sleep(for duration: Duration) async -> Bool
    /// Waits for the next round of a polling loop. The wake-ups of all loops are aligned to save CPU time.
    func sleep(about duration: Duration) async -> Bool
}

/// The clocks of the host.
package struct SystemClock: NodeClock {
    package init() {}
    package var now: Duration { BootClock.now }
    package var wallTime: WallTime { WallTime(Date()) }
    package func sleep(for duration: Duration) async -> Bool { await pause(for: duration) }
    package func sleep(about duration: Duration) async -> Bool { await pause(about: duration) }
}
