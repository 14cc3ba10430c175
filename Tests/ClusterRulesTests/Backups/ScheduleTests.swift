import ClusterModel
import ClusterRules
import Foundation
import Testing

/// What is due follows from the clock on the wall, which people put forward and back.
@Suite("When backups are due, and what is kept of them")
struct ScheduleTests {
    /// In Berlin clocks go from 2 to 3 on 29 March 2026 at 01:00 UTC, and back from 3 to 2 on 25 October at 01:00 UTC.
    private static let berlin: ClockOffset = { time in
        time >= moment("2026-03-29 01:00") && time < moment("2026-10-25 01:00") ? 7_200_000 : 3_600_000
    }
    private static let london: ClockOffset = { _ in 0 }

    private static func moment(_ text: String) -> WallTime {
        WallTime((try? Date(text + ":00Z", strategy: Date.ISO8601FormatStyle(dateTimeSeparator: .space))) ?? .distantPast)
    }

    @Test(
        "The last time and the next, in UTC, of a time of the day in Berlin",
        arguments: [
            ("01:30", "2026-01-05 12:00", "2026-01-05 00:30", "2026-01-06 00:30"),
            ("01:30", "2026-01-05 00:30", "2026-01-05 00:30", "2026-01-06 00:30"),
            ("01:30", "2026-01-05 00:29", "2026-01-04 00:30", "2026-01-05 00:30"),
            ("23:30", "2026-07-01 23:00", "2026-07-01 21:30", "2026-07-02 21:30"),
            // There is no 02:30 on that day: it is as much later as clocks are put forward.
            ("02:30", "2026-03-29 01:29", "2026-03-28 01:30", "2026-03-29 01:30"),
            ("02:30", "2026-03-29 12:00", "2026-03-29 01:30", "2026-03-30 00:30"),
            // 02:30 comes twice: the first time counts, and only that.
            ("02:30", "2026-10-25 00:30", "2026-10-25 00:30", "2026-10-26 01:30"),
            ("02:30", "2026-10-25 01:45", "2026-10-25 00:30", "2026-10-26 01:30"),
            ("00:00", "2026-03-29 12:00", "2026-03-28 23:00", "2026-03-29 22:00"),
        ])
    func daily(time: String, now: String, last: String, next: String) {
        let parts = time.split(separator: ":").compactMap { Int($0) }
        let daily = DailyTime(minute: parts[0] * 60 + parts[1])
        #expect(daily.last(at: Self.moment(now), Self.berlin) == Self.moment(last))
        #expect(daily.next(after: Self.moment(now), Self.berlin) == Self.moment(next))
    }

    @Test("Over a year a plan is due once a day, whatever the clocks do")
    func year() {
        for minute in [0, 90, 150, 179, 1_439] {
            let daily = DailyTime(minute: minute)
            var (now, count) = (Self.moment("2026-01-01 12:00"), 0)
            while now < Self.moment("2027-01-01 12:00") {
                let next = daily.next(after: now, Self.berlin)
                #expect(daily.last(at: next, Self.berlin) == next)
                #expect((23 * 3_600_000...25 * 3_600_000).contains(next.rawValue - now.rawValue) || count == 0)
                (now, count) = (next, count + 1)
            }
            #expect(count == 366, "\(minute)")
        }
    }

    @Test("Of a year of nights the newest of each day, week, month and year stay")
    func retention() throws {
        let keep = try #require(BackupRetention("7d,4w,12m"))
        var kept: [WallTime] = []
        var now = Self.moment("2025-06-01 01:30")
        // As it happens: each night one more, and then what is old goes.
        while now <= Self.moment("2026-08-05 01:30") {
            kept.append(now)
            let expired = Set(keep.expired(kept, at: now, Self.london))
            kept = kept.indices.filter { !expired.contains($0) }.map { kept[$0] }
            now = WallTime(milliseconds: now.rawValue + 86_400_000)
        }
        let days = kept.map { $0.date.formatted(.iso8601.year().month().day()) }
        #expect(
            days == [
                "2025-09-30", "2025-10-31", "2025-11-30", "2025-12-31", "2026-01-31", "2026-02-28", "2026-03-31", "2026-04-30",
                "2026-05-31",
                "2026-06-30", "2026-07-19", "2026-07-26", "2026-07-30", "2026-07-31", "2026-08-01", "2026-08-02", "2026-08-03",
                "2026-08-04",
                "2026-08-05",
            ])
    }

    @Test("A machine that is backed up no more keeps its last ones; the newest stays whatever is wanted")
    func counted() {
        let times = ["2020-01-01 00:00", "2020-01-01 12:00", "2021-05-01 00:00"].map(Self.moment)
        let now = Self.moment("2026-01-01 00:00")
        #expect(BackupRetention(days: 2).expired(times, at: now, Self.london) == [0])
        #expect(BackupRetention(days: 1).expired(times, at: now, Self.london) == [0, 1])
        #expect(BackupRetention(years: 9).expired(times, at: now, Self.london) == [0])
        #expect(BackupRetention(weeks: 1).expired([], at: now, Self.london).isEmpty)
    }

    @Test(
        "What is kept is written in one way",
        arguments: ["", "7", "d", "7d,", "7d,8d", "0d", "-1d", "7d 4w", "7x", "1001d", "99999999999999999999d"])
    func wrongRetention(text: String) { #expect(BackupRetention(text) == nil) }

    @Test("and read back as it was", arguments: ["7d,4w,12m", "48h,7d", "1y", "30d"])
    func text(text: String) throws { #expect(try #require(BackupRetention(text)).description == text) }
}
