import ClusterModel
import Foundation
import VMDefinitions

/// Moments as people say them.
enum Moment {
    /// `18:00` today, `yesterday 18:00`, `2026-12-24 18:00`; without a time the end of the day; or ISO 8601 with a time zone.
    ///
    /// A time means the end of its minute, so that it includes the backup that a list shows with that time.
    static func date(_ text: String, now: Date, _ calendar: Calendar) -> Date? {
        // Foundation turns month 24 into December of the next year.
        if let match = text.prefixMatch(of: /(\d+)-(\d+)-(\d+)/) {
            guard DateComponents(year: Int(match.1), month: Int(match.2) ?? 0, day: Int(match.3) ?? 0).isValidDate(in: calendar) else {
                return nil
            }
        }
        if let date = try? Date(text, strategy: .iso8601) { return date }
        var words = text.lowercased().split { $0 == " " || $0 == "t" && text.first?.isNumber == true }
        guard (1...2).contains(words.count) else { return nil }
        let time = words.last.flatMap { BackupPlan.minute(ofTime: $0) }
        if time != nil { words.removeLast() }
        var day = calendar.dateComponents([.year, .month, .day], from: now)
        switch words.first {
        case nil, "today": break
        case "yesterday":
            guard let before = calendar.date(byAdding: .day, value: -1, to: now) else { return nil }
            day = calendar.dateComponents([.year, .month, .day], from: before)
        case let word?:
            let numbers = word.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) }
            guard numbers.count == 3, let year = numbers[0], let month = numbers[1], let number = numbers[2], year > 1_970 else {
                return nil
            }
            day = DateComponents(year: year, month: month, day: number)
        }
        guard words.count < 2 else { return nil }
        (day.hour, day.minute, day.second) = time.map { ($0 / 60, $0 % 60, 59) } ?? (23, 59, 59)
        guard let date = calendar.date(from: day), calendar.component(.day, from: date) == day.day else { return nil }
        return date
    }
}
