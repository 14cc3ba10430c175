import Foundation

/// Decides which recovery points to keep besides the newest one. All times are on the receiver's clock.
///
/// A commit fixes the expiration time of its own point only, so a sender cannot make earlier hourly points expire.
enum Retention {
    /// Returns the expiration time of a new point if it is the first, or the first application-consistent, point in its hour.
    static func keepUntil(after points: [StoredPoint], isApplicationConsistent: Bool, now: Date, keep: Duration) -> Date? {
        let kept = points.filter { $0.keepUntil != nil && hour(of: $0.receivedAt) == hour(of: now) }
        let isFirst = isApplicationConsistent ? !kept.contains { $0.isApplicationConsistent == true } : kept.isEmpty
        return isFirst && keep > .zero ? now.addingTimeInterval(keep / .seconds(1)) : nil
    }

    /// The points that are no longer retained. The newest application-consistent point stays for at least an hour.
    static func expired(among points: [StoredPoint], now: Date) -> [StoredPoint] {
        let consistent = points.last { $0.isApplicationConsistent == true && now < $0.receivedAt + 3_600 }
        return points.filter { !$0.isPinned && $0.id != consistent?.id && now >= $0.keepUntil ?? .distantPast }
    }

    private static func hour(of date: Date) -> Double { (date.timeIntervalSince1970 / 3_600).rounded(.down) }
}
