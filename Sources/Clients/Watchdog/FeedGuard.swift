import Glibc

/// Feeds a watchdog only before a deadline, even if the process stalls between its last look at the clock and the write (decision 0127).
///
/// The write uses a second descriptor of the device. A kernel timer signals the writing thread at the deadline, and the handler points
/// that descriptor to `/dev/null`. A stalled thread runs the handler before any other instruction. Within the system call, the thread has
/// the highest real-time priority and uses only locked memory, so it waits for no other task.
public final class FeedGuard {
    /// A real-time signal that neither glibc nor the Swift runtime uses.
    private static let revocationSignal: Int32 = 50
    private let null: Int32
    /// The descriptor of the write. The timer passes both descriptors to the handler in one integer.
    private let revocable: Int32
    private let byte = UnsafeMutablePointer<UInt8>.allocate(capacity: 1)

    /// - Throws: If the process cannot lock memory or use real-time scheduling.
    public init() throws(WatchdogError) {
        try Self.withRealTimePriority {}
        null = open("/dev/null", O_RDONLY | O_CLOEXEC)
        revocable = fcntl(null, F_DUPFD_CLOEXEC, 0)
        byte.initialize(to: UInt8(ascii: "1"))
        var action = sigaction()
        action.sa_flags = SA_SIGINFO | SA_RESTART
        action.__sigaction_handler.sa_sigaction = { _, info, _ in
            guard let info, info.pointee.si_code == SI_TIMER else { return }
            let descriptors = info.pointee._sifields._timer.si_sigval.sival_int
            dup2(descriptors >> 16, descriptors & 0xffff)
        }
        guard (0...Int32(Int16.max)).contains(revocable), mlock(byte, 1) == 0, sigaction(Self.revocationSignal, &action, nil) == 0 else {
            throw WatchdogError("The deadline of a feed cannot be enforced: \(problem()).")
        }
    }

    deinit {
        close(null)
        close(revocable)
        byte.deallocate()
    }

    /// Feeds the watchdog, unless the deadline passes first.
    ///
    /// - Parameters:
    ///   - deadline: A time on ``BootClock``.
    ///   - beforeWrite: Runs after the last look at the clock. Tests stall the thread here.
    /// - Returns: Whether the watchdog was fed.
    public func feed(
        _ device: borrowing WatchdogDevice, before deadline: Duration, beforeWrite: () -> Void = {}
    ) throws(WatchdogError) -> Bool {
        guard BootClock.now < deadline else { return false }
        let descriptor = device.descriptor
        return try Self.withRealTimePriority { () throws(WatchdogError) in
            guard dup2(descriptor, revocable) >= 0 else { throw WatchdogError("The watchdog cannot be fed: \(problem()).") }
            defer { dup2(null, revocable) }
            return try withRevocation(at: deadline) { () throws(WatchdogError) in
                // A timer that is set too late does not fire at once.
                guard BootClock.now < deadline else { return false }
                beforeWrite()
                if write(revocable, byte, 1) == 1 { return true }
                guard errno == EBADF else { throw WatchdogError("The watchdog cannot be fed: \(problem()).") }
                return false
            }
        }
    }

    private func withRevocation(at deadline: Duration, _ body: () throws(WatchdogError) -> Bool) throws(WatchdogError) -> Bool {
        // The threads of Swift's executor block all signals.
        var (signals, previous) = (sigset_t(), sigset_t())
        sigaddset(&signals, Self.revocationSignal)
        pthread_sigmask(SIG_UNBLOCK, &signals, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }

        var event = sigevent()
        event.sigev_notify = Int32(SIGEV_THREAD_ID)
        event.sigev_signo = Self.revocationSignal
        event.sigev_value.sival_int = null << 16 | revocable
        event._sigev_un._tid = currentThreadID()
        var timer: timer_t?
        guard timer_create(CLOCK_BOOTTIME, &event, &timer) == 0 else { throw WatchdogError("A timer cannot be created: \(problem()).") }
        defer { timer_delete(timer) }
        var expiry = itimerspec()
        expiry.it_value = timespec(tv_sec: Int(deadline.components.seconds), tv_nsec: Int(deadline.components.attoseconds / 1_000_000_000))
        guard timer_settime(timer, TIMER_ABSTIME, &expiry, nil) == 0 else { throw WatchdogError("A timer cannot be set: \(problem()).") }
        return try body()
    }

    private static func withRealTimePriority<Value>(_ body: () throws(WatchdogError) -> Value) throws(WatchdogError) -> Value {
        var (priority, previous) = (sched_param(sched_priority: sched_get_priority_max(SCHED_FIFO)), sched_param())
        let policy = sched_getscheduler(0)
        guard sched_getparam(0, &previous) == 0, sched_setscheduler(0, SCHED_FIFO, &priority) == 0 else {
            throw WatchdogError("Real-time scheduling is not available: \(problem()).")
        }
        defer { sched_setscheduler(0, policy, &previous) }
        return try body()
    }
}

/// Swift does not import gettid(2), which glibc declares only for `_GNU_SOURCE`.
@_silgen_name("gettid") private func currentThreadID() -> pid_t
