import Foundation
import Glibc
import TestSupport
import Testing
import Watchdog

/// A FIFO stands in for the device, so each feed is a byte that the test can read.
@Suite("A precise watchdog cannot be fed late", .serialized, .enabled(if: geteuid() == 0, "Real-time scheduling needs root."))
final class LateFeedTests {
    private let directory: TemporaryPath
    private let reader: Int32
    private var path: String { directory.path + "/device" }

    init() throws {
        directory = try TemporaryPath.directory("watchdog")
        let fifo = directory.path + "/device"
        mkfifo(fifo, 0o600)
        reader = open(fifo, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        try #require(reader >= 0)
    }

    deinit { close(reader) }

    /// The number of new feeds; nil if there is none and no process has the device open.
    private func readFeeds() -> Int? {
        var bytes = [UInt8](repeating: 0, count: 16)
        let count = read(reader, &bytes, bytes.count)
        return count == 0 ? nil : max(count, 0)
    }

    @Test("A feeder that stalls after its last look at the clock feeds nothing, and feeds again with a new lease")
    func stallBeforeWrite() throws {
        let device = try WatchdogDevice(path, seconds: 10)
        let feedGuard = try FeedGuard()
        let deadline = BootClock.now + .seconds(1)
        var hasStalled = false
        let isFedLate = try feedGuard.feed(device, before: deadline) {
            hasStalled = true
            // Unlike `usleep`, this sleep continues after the timer's signal.
            Thread.sleep(forTimeInterval: 1.1)
        }
        #expect(hasStalled && !isFedLate)
        #expect(readFeeds() == 0)

        // The same stall within a lease does not prevent the feed.
        let isFed = try feedGuard.feed(device, before: BootClock.now + .seconds(3_600)) { usleep(100_000) }
        #expect(isFed)
        #expect(readFeeds() == 1)
    }

    @Test("An expired lease feeds nothing", arguments: [Duration.zero, .seconds(1)])
    func expiredLease(deadline: Duration) throws {
        let device = try WatchdogDevice(path, seconds: 10)
        let isFed = try FeedGuard().feed(device, before: deadline)
        #expect(!isFed)
        #expect(readFeeds() == 0)
    }

    @Test("The device stays open after the feeder has closed it, until the holder is stopped")
    func holder() async throws {
        let folder = WatchdogFolder(path: directory.path)
        try startHolder(in: folder)
        #expect(readFeeds() == 0)
        #expect(WatchdogHolder.isRunning(in: folder))
        try await WatchdogHolder.stop(in: folder)
        #expect(!WatchdogHolder.isRunning(in: folder))
        // The holder can close its FIFO before the device. The call returns when the last writer has gone.
        var entry = pollfd(fd: reader, events: Int16(POLLIN), revents: 0)
        #expect(Glibc.poll(&entry, 1, 30_000) == 1)
        #expect(readFeeds() == nil)
    }

    private func startHolder(in folder: WatchdogFolder) throws {
        let device = try WatchdogDevice(path, seconds: 10)
        try WatchdogHolder.start(holding: device, in: folder)
    }
}
