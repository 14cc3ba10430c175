import Foundation

/// Runs blocking calls in parallel. It starts threads on demand.
///
/// It is `Sendable` because the condition protects all mutable state.
final class WorkerPool: @unchecked Sendable {
    private static let maximumThreadCount = 64
    private let condition = NSCondition()
    private var jobs: [@Sendable () -> Void] = []
    private var threadCount = 0
    private var idleCount = 0
    private var isStopped = false

    func run(_ job: @escaping @Sendable () -> Void) {
        condition.lock()
        jobs.append(job)
        let needsThread = jobs.count > idleCount && threadCount < Self.maximumThreadCount
        if needsThread { threadCount += 1 }
        condition.unlock()
        condition.signal()
        guard needsThread else { return }
        let thread = Thread { [self] in while let job = next() { job() } }
        thread.name = "local-disk"
        thread.stackSize = 512 << 10
        thread.start()
    }

    /// Ends the threads after the remaining jobs.
    func stop() {
        condition.withLock { isStopped = true }
        condition.broadcast()
    }

    private func next() -> (@Sendable () -> Void)? {
        condition.lock()
        defer { condition.unlock() }
        idleCount += 1
        while jobs.isEmpty, !isStopped { condition.wait() }
        idleCount -= 1
        return jobs.isEmpty ? nil : jobs.removeFirst()
    }
}
