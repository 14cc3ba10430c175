import Executors
import Foundation
import Testing

@Suite("Shared timers and broadcasts", .timeLimit(.minutes(1)))
struct SharedTimerTests {
    @Test("Timers expire in the order of their deadlines and never early, and a canceled one does not expire")
    func order() async {
        let expired = Inbox<Int>()
        let distant = SharedTimer(at: .now + .seconds(3_600)) { expired.put(-1) }
        defer { distant.cancel() }
        // On the timers' own thread, no timer can expire before all are set.
        _ = SharedTimer(at: .now) {
            let start = ContinuousClock.now
            for step in 0..<50 {
                let number = step * 37 % 50
                let deadline = start + .milliseconds(number)
                let timer = SharedTimer(at: deadline) { expired.put(ContinuousClock.now >= deadline ? number : -2) }
                if number.isMultiple(of: 5) { timer.cancel() }
            }
            _ = SharedTimer(at: start + .milliseconds(50)) { expired.finish() }
        }
        #expect(await expired.reduce(into: []) { $0.append($1) } == (0..<50).filter { !$0.isMultiple(of: 5) })
    }

    @Test("A pause on the shared grid ends at a tick, or when its task is canceled")
    func gridPause() async {
        let canceled = Task { await pause(about: .seconds(3_600)) }
        #expect(await pause(about: .milliseconds(250)))
        canceled.cancel()
        #expect(await !canceled.value)
    }

    @Test("A signal during the evaluation of the condition is not lost")
    func signalDuringCondition() async {
        let changes = Broadcast()
        var evaluations = 0
        let isMet = await changes.wait(within: .seconds(3_600)) {
            evaluations += 1
            changes.signal()
            return evaluations == 3
        }
        #expect(isMet && evaluations == 3)
    }

    @Test("One signal reaches all waiters")
    func allWaiters() async {
        let (changes, waiting) = (Broadcast(), Inbox<Void>())
        let waiters = (0..<3).map { _ in
            Task {
                var isFirst = true
                return await changes.wait(within: .seconds(3_600)) {
                    defer { isFirst = false }
                    waiting.put(())
                    return !isFirst
                }
            }
        }
        for await _ in waiting.prefix(3) {}
        changes.signal()
        for waiter in waiters { #expect(await waiter.value) }
    }

    @Test("A wait ends at its timeout, and when its task is canceled")
    func timeoutAndCancellation() async {
        let changes = Broadcast()
        let canceled = Task { await changes.wait(within: .seconds(3_600)) { false } }
        #expect(await !changes.wait(within: .milliseconds(10)) { false })
        canceled.cancel()
        #expect(await !canceled.value)
    }

    @Test("A task that prefers a thread resumes on that thread")
    func preferredThread() async throws {
        let task = Task(executorPreference: ThreadExecutor(label: "apus-preferred").tasks) {
            await pause(for: .milliseconds(1))
            return try String(contentsOfFile: "/proc/thread-self/comm", encoding: .utf8)
        }
        #expect(try await task.value == "apus-preferred\n")
    }

    @Test("An earlier alarm wakes a thread that waits for a later one")
    func earlierAlarm() async {
        let (executor, rang) = (ThreadExecutor(label: "apus-test"), Inbox<Int>())
        executor.setAlarm(at: .now + .seconds(3_600)) { rang.put(1) }
        await pause(for: .milliseconds(20))
        executor.setAlarm(at: .now) { rang.put(2) }
        #expect(await rang.first { _ in true } == 2)
        withExtendedLifetime(executor) {}
    }
}
