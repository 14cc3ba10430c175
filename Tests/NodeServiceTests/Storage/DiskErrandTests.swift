import Synchronization
import TestSupport
import Testing

@testable import NodeStorage

@Suite("Work at slow disks")
struct DiskErrandTests {
    /// Work that ends on command.
    private final class Disk: Sendable {
        private struct Broken: Error {}
        private let state = Mutex((begun: 0, isOpen: false))
        var begun: Int { state.withLock { $0.begun } }
        func answer() { state.withLock { $0.isOpen = true } }
        func work(isBroken: Bool = false) async throws {
            state.withLock { $0.begun += 1 }
            try await requireEventually(within: 120, every: 1) { state.withLock { $0.isOpen } }
            if isBroken { throw Broken() }
        }
    }

    @Test("Who stops waiting ends nothing, who asks again joins, and another disk is not held up", .timeLimit(.minutes(1)))
    func slow() async throws {
        let errands = DiskErrands<String>()
        let (slow, quick) = (Disk(), Disk())
        quick.answer()
        for _ in 0..<3 {
            await #expect(throws: DiskIsSlow.self) { try await errands.run("slow", waiting: .milliseconds(20)) { try await slow.work() } }
            try await errands.run("quick", waiting: .seconds(20)) { try await quick.work() }
        }
        #expect(slow.begun == 1 && quick.begun == 3)
        let first = try await wait(at: slow, errands, "other")
        #expect(first >= .milliseconds(500))
        // The timeout has expired for later callers too. If each got a new timeout, this loop would reach the time limit of the test.
        while try await wait(at: slow, errands, "other") >= .milliseconds(500) {}
        async let joined: Void = errands.run("slow", waiting: .seconds(20)) { try await slow.work() }
        // It has joined by then.
        try await Task.sleep(for: .milliseconds(300))
        slow.answer()
        try await joined
        #expect(slow.begun == 2)
    }

    private func wait(at disk: Disk, _ errands: DiskErrands<String>, _ purpose: String) async throws -> Duration {
        let start = ContinuousClock.now
        await #expect(throws: DiskIsSlow.self) {
            try await errands.run(purpose, waiting: .milliseconds(500), sinceBegin: true) { try await disk.work() }
        }
        return .now - start
    }

    @Test("A failure is told to who waits, and the next one begins anew", .timeLimit(.minutes(1)))
    func failure() async throws {
        let errands = DiskErrands<Int>()
        let disk = Disk()
        disk.answer()
        await #expect(throws: (any Error).self) { try await errands.run(1, waiting: .seconds(20)) { try await disk.work(isBroken: true) } }
        try await errands.run(1, waiting: .seconds(20)) { try await disk.work() }
        #expect(disk.begun == 2)
    }
}
