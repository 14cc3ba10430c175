import Glibc

/// A binary semaphore whose timeout follows the monotonic clock.
///
/// On Linux, `DispatchSemaphore` waits for a time of day, so setting the clock back would delay an alarm by the same amount.
final class MonotonicSemaphore: @unchecked Sendable {
    // The mutex protects `isSignaled`. POSIX requires stable addresses for both objects.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var isSignaled = false

    init() {
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        defer { pthread_condattr_destroy(&attributes) }
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(condition, &attributes)
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    func signal() {
        pthread_mutex_lock(mutex)
        isSignaled = true
        pthread_mutex_unlock(mutex)
        pthread_cond_signal(condition)
    }

    /// Waits for a signal or the deadline. It can return early.
    func wait(until deadline: ContinuousClock.Instant?) {
        pthread_mutex_lock(mutex)
        defer {
            isSignaled = false
            pthread_mutex_unlock(mutex)
        }
        guard !isSignaled else { return }
        guard let deadline else {
            pthread_cond_wait(condition, mutex)
            return
        }
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        let (seconds, attoseconds) = (max(deadline - .now, .zero) + .seconds(now.tv_sec) + .nanoseconds(now.tv_nsec)).components
        var end = timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
        pthread_cond_timedwait(condition, mutex, &end)
    }
}
