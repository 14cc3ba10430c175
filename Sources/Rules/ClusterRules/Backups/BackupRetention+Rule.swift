import ClusterModel

extension BackupRetention {
    /// Which backups of one machine are removed: those that no day, week, month or year has as its newest among the last ones that count.
    ///
    /// Backups of the last 24 hours are always kept. Backups that are dated in the future are kept too, but take no other backup's place.
    ///
    /// - Parameters:
    ///   - times: When each was made, in any order.
    ///   - now: The current time.
    ///   - offset: The time zone of the plan.
    /// - Returns: Their positions. The newest backup is never among them.
    public func expired(_ times: [WallTime], at now: WallTime, _ offset: ClockOffset) -> [Int] {
        let newestFirst = times.indices.filter { !times[$0].isAhead(of: now) }
            .sorted { times[$0] == times[$1] ? $0 > $1 : times[$0] > times[$1] }
        var kept = Set(newestFirst.prefix(1)).union(times.indices.filter { times[$0].rawValue > now.rawValue - DailyTime.day })
        for (count, period) in [(hours ?? 0, \Period.hour), (days, \.day), (weeks, \.week), (months, \.month), (years, \.year)] {
            var seen: Set<Int64> = []
            for index in newestFirst {
                guard seen.count < count else { break }
                if seen.insert(Period(times[index], offset)[keyPath: period]).inserted { kept.insert(index) }
            }
        }
        return times.indices.filter { !kept.contains($0) }
    }
}

/// The parts of a calendar that a moment lies in, each by a number that rises with time.
private struct Period {
    var hour: Int64
    var day: Int64
    /// From Monday on.
    var week: Int64
    var month: Int64
    var year: Int64

    init(_ time: WallTime, _ offset: ClockOffset) {
        hour = time.rawValue / 3_600_000
        day = DailyTime.days(time, offset)
        // 1970 began on a Thursday.
        week = (day + 3) / 7
        // The Gregorian calendar repeats every 400 years, and is simplest with years that begin in March: then the leap day is their last one.
        let sinceMarch = day + 719_468
        let era = sinceMarch / 146_097
        let dayOfEra = sinceMarch % 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        year = yearOfEra + era * 400 + (monthFromMarch < 10 ? 0 : 1)
        month = year * 12 + (monthFromMarch < 10 ? monthFromMarch + 2 : monthFromMarch - 10)
    }
}
