import ClusterModel
import Executors
import NodeContext
import Synchronization

/// A clock that advances only when a test or a sleeping task moves it. No real time passes.
final class TestClock: NodeClock {
    private let time = Mutex(Duration.seconds(1))

    var now: Duration { time.withLock { $0 } }
    /// Starts shortly after midnight UTC on 1 January 1970.
    var wallTime: WallTime { WallTime(milliseconds: Int64(now / .milliseconds(1))) }

    func advance(by duration: Duration) { time.withLock { $0 += duration } }

    func sleep(for duration: Duration) async -> Bool {
        advance(by: duration)
        await Task.yield()
        return !Task.isCancelled
    }

    func sleep(about duration: Duration) async -> Bool { await sleep(for: duration) }
}
