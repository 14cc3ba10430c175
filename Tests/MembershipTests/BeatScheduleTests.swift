import Testing

@testable import Membership

@Suite("The beats of a member")
struct BeatScheduleTests {
    private let start = ContinuousClock.now

    private func time(_ milliseconds: Int) -> ContinuousClock.Instant { start + .milliseconds(milliseconds) }

    /// A schedule whose round has started 10 s after the last change.
    private func settled(leaderHeardAt heard: Int = 9_900) -> BeatSchedule {
        var schedule = BeatSchedule(now: start)
        schedule.leaderHeardAt = time(heard)
        let isRound = schedule.beginRoundIfDue(at: time(10_000))
        #expect(isRound)
        return schedule
    }

    @Test(
        "At rest, the next beat is the next round or echo. A wait, a silent leader or a late echo shortens the interval",
        arguments: [
            (true, 9_900, 10_500, 10_500), (true, 9_900, 12_000, 10_500), (true, 9_900, 10_300, 10_300), (true, 9_900, 9_990, 10_100),
            (false, 9_900, 10_500, 10_100), (true, 8_500, 10_500, 10_100),
        ])
    func nextBeat(isAtRest: Bool, leaderHeardAt: Int, echoDue: Int, expected: Int) {
        var schedule = settled(leaderHeardAt: leaderHeardAt)
        let next = schedule.next(after: time(10_000), isAtRest: isAtRest, echoDue: time(echoDue))
        #expect(next == time(expected))
    }

    @Test("A change during a rest is handled as early as without the rest")
    func change() {
        for offset in 0..<500 {
            var schedule = settled()
            _ = schedule.next(after: time(10_000), isAtRest: true, echoDue: time(10_500))
            let (first, second) = (schedule.noteChange(at: time(10_000 + offset)), schedule.noteChange(at: time(10_000 + offset)))
            #expect(first == time(10_000 + (offset / 100 + 1) * 100))
            #expect(second == nil, "further changes must not postpone the beat")
        }
    }

    @Test("The short interval continues after a change, and does not postpone a round")
    func afterChange() {
        var schedule = settled()
        _ = schedule.noteChange(at: time(10_000))
        let beats = [10_100, 10_450].map { schedule.next(after: time($0), isAtRest: true, echoDue: time(12_000)) }
        #expect(beats == [time(10_200), time(10_500)])
        let rounds = [10_499, 10_500, 10_600].map { schedule.beginRoundIfDue(at: time($0)) }
        #expect(rounds == [false, true, false])
    }
}
