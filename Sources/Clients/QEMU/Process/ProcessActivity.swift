import Glibc

/// Tells a slow process from a stuck one by the CPU time that it uses.
public struct ProcessActivity: Sendable {
    private let processID: Int32
    private var last: (cpuTime: Duration?, at: ContinuousClock.Instant)

    /// Starts measuring.
    public init(of processID: Int32) {
        self.processID = processID
        last = (Self.cpuTime(of: processID), .now)
    }

    /// Returns whether the process has used at least 2% of one CPU since the previous call. Kernel time counts, such as the time
    /// to free the memory of a killed process.
    public mutating func hasWorked() -> Bool {
        let previous = last
        last = (Self.cpuTime(of: processID), .now)
        guard let before = previous.cpuTime, let now = last.cpuTime else { return false }
        return (now - before) * 50 > last.at - previous.at
    }

    /// Returns nil if the process does not exist.
    private static func cpuTime(of processID: Int32) -> Duration? {
        var (clock, time) = (clockid_t(), timespec())
        guard clock_getcpuclockid(processID, &clock) == 0, clock_gettime(clock, &time) == 0 else { return nil }
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}

/// A deadline that is renewed while a process uses CPU time.
struct ProgressDeadline: Sendable {
    private let timeout: Duration
    private let periods: Int
    private var period = 1
    private var activity: ProcessActivity
    /// The end of the current period.
    private(set) var end: ContinuousClock.Instant

    /// - Parameters:
    ///   - timeout: The length of one period.
    ///   - periods: The maximum number of periods.
    init(for processID: Int32, timeout: Duration, periods: Int = 10) {
        self.timeout = timeout
        self.periods = periods
        activity = ProcessActivity(of: processID)
        end = .now + timeout
    }

    /// The length of all periods so far.
    var elapsedSeconds: Double { timeout * period / .seconds(1) }

    /// Returns whether the current period has ended without progress, or was the last one.
    mutating func hasExpired() -> Bool {
        guard ContinuousClock.now >= end else { return false }
        guard period < periods, activity.hasWorked() else { return true }
        period += 1
        end = .now + timeout
        return false
    }
}
