import ClusterModel

/// What clocks on the wall show: milliseconds beyond UTC at a moment. They change with the seasons, and the rules know no time zone.
public typealias ClockOffset = @Sendable (WallTime) -> Int64

/// A time of the day at which something begins.
///
/// On the day on which clocks leave it out it is as much later as they are put forward. On the day on which they show it twice the first time
/// counts.
public struct DailyTime: Hashable, Sendable {
    static let day: Int64 = 86_400_000
    private let millisecond: Int64

    /// - Parameter minute: After midnight.
    public init(minute: Int) { millisecond = Int64(minute) * 60_000 }

    /// The last time that it was, or is now.
    public func last(at now: WallTime, _ offset: @escaping ClockOffset) -> WallTime {
        let today = Self.days(now, offset)
        // Clocks that were put forward make today's later than now, and never yesterday's.
        return [today + 1, today, today - 1].lazy.map { moment($0, offset) }.first { $0 <= now } ?? moment(today - 2, offset)
    }

    /// The first time after a moment.
    public func next(after now: WallTime, _ offset: @escaping ClockOffset) -> WallTime {
        let today = Self.days(now, offset)
        return [today - 1, today, today + 1].lazy.map { moment($0, offset) }.first { $0 > now } ?? moment(today + 2, offset)
    }

    /// The first time after a moment that is on a day of the week. nil stands for any day.
    public func next(after now: WallTime, on weekday: Weekday?, _ offset: @escaping ClockOffset) -> WallTime {
        guard let index = weekday.flatMap({ Weekday.allCases.firstIndex(of: $0) }) else { return next(after: now, offset) }
        let yesterday = Self.days(now, offset) - 1
        // Day 4 was a Monday.
        let distance: Int64 = (Int64(index) + 4 - yesterday) % 7
        let day = yesterday + (distance + 7) % 7
        return moment(moment(day, offset) > now ? day : day + 7, offset)
    }

    /// Days since 1970 by the clocks on the wall.
    static func days(_ time: WallTime, _ offset: ClockOffset) -> Int64 {
        let local = time.rawValue + offset(time)
        return (local - (local % day + day) % day) / day
    }

    private func moment(_ days: Int64, _ offset: @escaping ClockOffset) -> WallTime {
        let shown = days * Self.day + millisecond
        // As clocks went a day before, whatever has happened to them since.
        let before = WallTime(milliseconds: shown - offset(WallTime(milliseconds: shown - Self.day)))
        let after = WallTime(milliseconds: shown - offset(before))
        return before.rawValue + offset(before) == shown || after.rawValue + offset(after) != shown ? before : after
    }
}

extension BackupPlan {
    /// The last time at or before `now` at which a run was due.
    public func lastDue(at now: WallTime, _ offset: @escaping ClockOffset) -> WallTime {
        startTimes.reduce(WallTime(milliseconds: .min)) { max($0, $1.last(at: now, offset)) }
    }

    /// The first time after `now` at which a run is due.
    public func nextDue(after now: WallTime, _ offset: @escaping ClockOffset) -> WallTime {
        startTimes.reduce(WallTime(milliseconds: .max)) { min($0, $1.next(after: now, offset)) }
    }

    private var startTimes: [DailyTime] {
        let interval = intervalMinutes ?? Self.minutesOfDay
        return stride(from: minute % interval, to: Self.minutesOfDay, by: interval).map(DailyTime.init)
    }
}
