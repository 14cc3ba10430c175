import Glibc

/// A watchdog of the kernel, which resets the host when it is not fed in time (`linux/watchdog.h`). It counts as soon as it is open.
///
/// A FIFO takes the same words; whoever reads it keeps the time. Labs have that, where no host may be reset.
public struct WatchdogDevice: ~Copyable {
    /// What the device can keep, which may be more than was asked for.
    public let seconds: Int
    let descriptor: Int32

    // `_IOR('W', 0, struct watchdog_info)` and `_IOWR('W', 6, int)`.
    private static let getSupport: UInt = 0x8028_5700
    private static let setTimeout: UInt = 0xc004_5706
    private static let keepsCounting: UInt32 = 0x0100

    /// - Throws: When somebody else feeds it, or when it cannot be relied on; it is let go then.
    public init(_ path: String, seconds: Int) throws(WatchdogError) {
        let opened = open(path, O_WRONLY | O_CLOEXEC | O_NONBLOCK)
        guard opened >= 0 else {
            let advice = errno == EBUSY ? ". Another program is using it, for example systemd (RuntimeWatchdogSec)" : ""
            throw WatchdogError("The watchdog \(path) cannot be opened: \(problem())\(advice).")
        }
        do throws(WatchdogError) { self.seconds = try Self.set(opened, path, seconds) } catch {
            Glibc.write(opened, "V", 1)
            close(opened)
            throw error
        }
        descriptor = opened
    }
    /// It goes on counting: only ``disarm()`` ends that.
    deinit { close(descriptor) }

    private static func set(_ descriptor: Int32, _ path: String, _ seconds: Int) throws(WatchdogError) -> Int {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw WatchdogError("\(path) cannot be inspected: \(problem()).") }
        if status.st_mode & S_IFMT == S_IFIFO { return seconds }
        // struct watchdog_info: options, firmware version, 32 bytes of identity.
        var info = [UInt32](repeating: 0, count: 10)
        guard ioctl(descriptor, getSupport, &info) == 0 else { throw WatchdogError("\(path) is not a watchdog device: \(problem()).") }
        guard info[0] & keepsCounting != 0 else {
            throw WatchdogError("The watchdog \(path) stops when the program that feeds it exits, so it cannot be used for fencing.")
        }
        var limit = Int32(seconds)
        guard ioctl(descriptor, setTimeout, &limit) == 0, limit >= 1 else {
            throw WatchdogError("The watchdog \(path) does not accept a timeout of \(seconds) s: \(problem()).")
        }
        return Int(limit)
    }

    /// - Throws: When nobody counts any more.
    public func feed() throws(WatchdogError) {
        guard Glibc.write(descriptor, "1", 1) == 1 else { throw WatchdogError("The watchdog cannot be fed: \(problem()).") }
    }

    /// The host is not reset from now on.
    public consuming func disarm() throws(WatchdogError) {
        guard Glibc.write(descriptor, "V", 1) == 1 else { throw WatchdogError("The watchdog cannot be stopped: \(problem()).") }
    }
}
