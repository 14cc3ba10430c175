import Glibc

/// The time since boot. All processes of a host share it, and it cannot be set.
public enum BootClock {
    /// The current time.
    public static var now: Duration {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}

/// A deadline on ``BootClock`` that one process renews and others read. It expires by itself if the writer hangs or dies.
public struct LeaseFile: Hashable, Sendable {
    /// A file in the runtime directory, which a reboot clears.
    public let path: String

    /// Does not create the file.
    public init(path: String) { self.path = path }

    /// The deadline; nil if the file does not exist.
    public var end: Duration? { readNumber(from: path).map { .milliseconds($0) } }
    /// Whether the deadline is in the future.
    public var isValid: Bool { end.map { BootClock.now < $0 } ?? false }

    /// Replaces the deadline atomically. nil writes one that has passed.
    public func renew(until end: Duration?) throws(WatchdogError) {
        try replaceFile(path, with: "\(Int((end ?? .zero) / .milliseconds(1)))")
    }
}
