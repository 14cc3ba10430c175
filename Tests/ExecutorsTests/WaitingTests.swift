import Executors
import Foundation
import Synchronization
import TestSupport
import Testing

struct WaitingTests {
    private enum Failure: Error { case late, busy, broken }
    private let clock = InstantClock()
    private let hour = Duration.seconds(3_600)

    @Test("A poll checks at once, after each interval and at its deadline")
    func schedule() async {
        var times: [Duration] = []
        let isTrue = await poll(within: .seconds(5), every: .seconds(2), clock: clock) {
            times.append(clock.now)
            return false
        }
        #expect(!isTrue)
        #expect(times == [0, 2, 4, 5].map { .seconds($0) })
        #expect(await poll(within: nil, every: hour, clock: clock, for: { clock.now > hour * 9 ? "found" : nil }) == "found")
    }

    @Test("A poll reads its interval after each attempt")
    func backoff() async {
        var (times, delay) = ([Duration](), Duration.seconds(1))
        await poll(within: .seconds(9), every: delay, clock: clock) {
            times.append(clock.now)
            delay *= 2
            return false
        }
        #expect(times == [0, 2, 6, 9].map { .seconds($0) })
    }

    @Test("The first result or error ends a race, unless the rival has no result")
    func races() async throws {
        #expect(await race({ 1 }, against: { await pause(for: hour) ? 2 : 3 }) == 1)
        #expect(await race({ await pause(for: .milliseconds(10)) }, against: { nil }))
        await #expect(throws: Failure.late) { try await race({ await waitForCancellation() }, against: { throw Failure.late }) }
    }

    @Test("A timeout without an error returns nil", arguments: [true, false])
    func optionalResult(startsInline: Bool) async {
        #expect(await withTimeout(hour, startsInline: startsInline) { 1 } == 1)
        #expect(await withTimeout(.milliseconds(1), startsInline: startsInline) { await pause(for: hour) } == nil)
    }

    @Test("A wait reports a timeout and a cancellation as different errors")
    func errors() async {
        await #expect(throws: Failure.late) { try await poll(within: hour, every: hour, clock: clock, else: Failure.late) { false } }
        let polling = Task { try await poll(within: hour, every: hour, else: Failure.late) { false } }
        let limited = Task { try await withTimeout(hour, else: Failure.late) { try await Task.sleep(for: hour) } }
        for task in [polling, limited] {
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
    }

    @Test("A retry ends with a result, a permanent error, or the last transient error")
    func retries() async throws {
        func attempts(_ errors: [Failure]) async throws(Failure) -> Int {
            var count = 0
            return try await retry(within: .seconds(2), every: .seconds(1), clock: clock) { () throws(Failure) in
                count += 1
                if count <= errors.count { throw errors[count - 1] }
                return count
            } if: {
                $0 == .busy
            }
        }
        #expect(try await attempts([.busy, .busy]) == 3)
        await #expect(throws: Failure.broken) { try await attempts([.busy, .broken]) }
        await #expect(throws: Failure.busy) { try await attempts([.busy, .busy, .busy]) }
    }

    @Test("A timeout cancels its operation and waits for it")
    func timeout() async throws {
        let hasEnded = Mutex(false)
        await #expect(throws: Failure.late) {
            try await withTimeout(hour, clock: clock, else: Failure.late) {
                await waitForCancellation()
                hasEnded.withLock { $0 = true }
            }
        }
        #expect(hasEnded.withLock { $0 })
        #expect(try await withTimeout(hour, else: Failure.late) { 7 } == 7)
        await #expect(throws: Failure.broken) { try await withTimeout(hour, else: Failure.late) { throw Failure.broken } }
    }

    @Test("A blocked call does not block its caller")
    func blocking() async {
        let release = DispatchSemaphore(value: 0)
        defer { release.signal() }
        #expect(await runBlocking(within: hour, clock: clock) { release.wait(timeout: .distantFuture) } == nil)
        #expect(await runBlocking(within: hour) { 7 } == 7)
        await #expect(throws: Failure.broken) { try await runBlocking(within: hour) { throw Failure.broken } }
    }

    @Test("Periodic rounds end with their task", arguments: [false, true])
    func rounds(startsNow: Bool) async {
        let task = Task {
            var times: [Duration] = []
            for await _ in ticks(every: .seconds(1), startsNow: startsNow, clock: clock) {
                times.append(clock.now)
                if times.count == 2 { withUnsafeCurrentTask { $0?.cancel() } }
            }
            return times
        }
        #expect(await task.value == (startsNow ? [0, 1] : [1, 2]).map { .seconds($0) })
    }
}
