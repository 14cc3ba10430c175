import Executors
import Synchronization
import TestSupport
import Testing

/// Goal: one who gives up takes nothing from the others who wait for the same.
@Suite("Work that several share", .timeLimit(.minutes(1)))
struct SharedWorkTests {
    private final class Log: Sendable {
        let begun = Atomic(0)
        let cancelled = Atomic(0)
        /// While this is set, the work does not finish.
        let isHeld = Atomic(false)
    }

    /// Takes until it is cancelled, or some milliseconds.
    private static func work(_ log: Log, milliseconds: Int) -> @Sendable () async throws -> any Sendable {
        {
            let number = log.begun.add(1, ordering: .relaxed).newValue
            do {
                try await Task.sleep(for: .milliseconds(milliseconds))
                try await requireEventually(within: 60, every: 1) { !log.isHeld.load(ordering: .relaxed) }
            } catch {
                log.cancelled.add(1, ordering: .relaxed)
                throw error
            }
            return number
        }
    }

    @Test("A waiter whose time is up leaves alone; the others get the result, and so does who asks later")
    func oneGivesUp() async throws {
        let (shared, log) = (SharedWork<String>(), Log())
        log.isHeld.store(true, ordering: .relaxed)
        let work = Self.work(log, milliseconds: 1)
        let hasty = Task { try await shared.value(of: "echo", work) }
        let patient = Task { try await shared.value(of: "echo", work) }
        try await requireEventually(within: 60, every: 1) { log.begun.load(ordering: .relaxed) > 0 }
        try await Task.sleep(for: .milliseconds(20))
        hasty.cancel()
        await #expect(throws: CancellationError.self) { try await hasty.value }
        log.isHeld.store(false, ordering: .relaxed)
        #expect(try await patient.value as? Int == 1)
        #expect(try await shared.value(of: "echo", work) as? Int == 1)
        #expect(log.begun.load(ordering: .relaxed) == 1 && log.cancelled.load(ordering: .relaxed) == 0)
    }

    @Test("Work that nobody waits for any more is cancelled, and done anew for who asks then")
    func allGiveUp() async throws {
        let (shared, log) = (SharedWork<String>(), Log())
        let only = Task { try await shared.value(of: "echo", Self.work(log, milliseconds: 60_000)) }
        try await requireEventually(within: 60, every: 1) { log.begun.load(ordering: .relaxed) > 0 }
        only.cancel()
        await #expect(throws: CancellationError.self) { try await only.value }
        #expect(try await shared.value(of: "echo", Self.work(log, milliseconds: 1)) as? Int == 2)
        try await requireEventually(within: 60, every: 1) { log.cancelled.load(ordering: .relaxed) > 0 }
        #expect(log.cancelled.load(ordering: .relaxed) == 1)
    }

    @Test("A failure is shared as well; the end of all cancels what is under way")
    func failures() async throws {
        let (shared, log) = (SharedWork<String>(), Log())
        struct Broken: Error {}
        await #expect(throws: Broken.self) { try await shared.value(of: "a") { throw Broken() } }
        await #expect(throws: Broken.self) { try await shared.value(of: "a") { 1 } }
        let waiting = Task { try await shared.value(of: "b", Self.work(log, milliseconds: 60_000)) }
        try await requireEventually(within: 60, every: 1) { log.begun.load(ordering: .relaxed) > 0 }
        await shared.cancelAll()
        await #expect(throws: CancellationError.self) { try await waiting.value }
    }
}
