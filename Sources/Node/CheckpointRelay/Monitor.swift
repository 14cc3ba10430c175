import Foundation

/// A lock around a value, with which threads can wait for a condition. Deadlines follow the monotonic clock.
// Sendable because the mutex protects the value.
final class Monitor<State>: @unchecked Sendable {
    // POSIX requires stable addresses for both objects.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let changed = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var state: State

    init(_ state: State) {
        self.state = state
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(changed, &attributes)
        pthread_condattr_destroy(&attributes)
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        pthread_cond_destroy(changed)
        pthread_mutex_destroy(mutex)
        changed.deallocate()
        mutex.deallocate()
    }

    func read<Value>(_ body: (State) -> Value) -> Value {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body(state)
    }

    /// Changes the value, and wakes the waiting threads.
    @discardableResult
    func update<Value, Failure>(_ body: (inout State) throws(Failure) -> Value) throws(Failure) -> Value {
        try when({ _ in true }, update: body)
    }

    /// Waits for a condition, and changes the value while the condition still holds.
    @discardableResult
    func when<Value, Failure>(_ condition: (State) -> Bool, update body: (inout State) throws(Failure) -> Value) throws(Failure) -> Value {
        pthread_mutex_lock(mutex)
        defer {
            pthread_cond_broadcast(changed)
            pthread_mutex_unlock(mutex)
        }
        while !condition(state) { pthread_cond_wait(changed, mutex) }
        return try body(&state)
    }

    /// Returns whether the condition became true within the time. nil waits without a limit.
    @discardableResult
    func wait(within limit: Duration?, for condition: (State) -> Bool) -> Bool {
        var end = timespec()
        clock_gettime(CLOCK_MONOTONIC, &end)
        let sum = (max(limit ?? .zero, .zero) + .seconds(end.tv_sec) + .nanoseconds(end.tv_nsec)).components
        end = timespec(tv_sec: Int(sum.seconds), tv_nsec: Int(sum.attoseconds / 1_000_000_000))
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        while !condition(state) {
            let result = limit == nil ? pthread_cond_wait(changed, mutex) : pthread_cond_timedwait(changed, mutex, &end)
            if result == ETIMEDOUT { return condition(state) }
        }
        return true
    }
}

func startThread(_ name: String, _ body: @escaping @Sendable () -> Void) {
    let thread = Thread(block: body)
    thread.name = name
    thread.start()
}

/// Writes a line to standard error, which is the relay's log.
func log(_ text: String) {
    let line = Array("\(Date().ISO8601Format()) \(text)\n".utf8)
    _ = write(STDERR_FILENO, line, line.count)
}
