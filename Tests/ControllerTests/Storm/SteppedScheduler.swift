import ClusterModel
import Dispatch
import Executors
import NodeContext
import Synchronization

/// A clock that only the test advances. Unlike with ``TestClock``, a sleeping task waits for that.
final class SteppedClock: NodeClock {
    private let time = TestClock()
    private let sleepers = Mutex<[(deadline: Duration, alarm: AsyncStream<Void>.Continuation)]>([])

    var now: Duration { time.now }
    var wallTime: WallTime { time.wallTime }

    func advance(by duration: Duration) {
        time.advance(by: duration)
        let due = sleepers.withLock { sleepers in
            defer { sleepers.removeAll { $0.deadline <= now } }
            return sleepers.filter { $0.deadline <= now }
        }
        for sleeper in due { sleeper.alarm.finish() }
    }

    func sleep(for duration: Duration) async -> Bool {
        let (wait, alarm) = AsyncStream.makeStream(of: Void.self)
        sleepers.withLock { $0.append((now + duration, alarm)) }
        for await _ in wait {}
        return !Task.isCancelled
    }

    func sleep(about duration: Duration) async -> Bool { await sleep(for: duration) }
}

/// An executor whose tasks run only when the test lets them.
final class SteppedExecutor: TaskExecutor {
    /// Stops a task that retries without sleeping, so that simulated time can advance.
    private static let jobLimit = 10_000

    private let jobs = Mutex<[UnownedJob]>([])

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        jobs.withLock { $0.append(job) }
    }

    /// Runs the tasks until all of them wait.
    func runUntilIdle() async {
        await withCheckedContinuation { (idle: CheckedContinuation<Void, Never>) in
            DispatchQueue.global().async { [self] in
                for _ in 0..<Self.jobLimit {
                    guard let job = jobs.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) else { break }
                    job.runSynchronously(on: asUnownedTaskExecutor())
                }
                idle.resume()
            }
        }
    }
}
