import Foundation

/// Decides which recovery points to keep besides the newest one. All times are on the receiver's clock.
///
/// A commit fixes the expiration time of its own point only, so a sender cannot make earlier hourly points expire.
enum Retention {
    /// Returns the expiration time of a new point if it is the first one in its hour, and otherwise nil.
    static func keepUntil(after points: [StoredPoint], now: Date, keep: Duration) -> Date? {
        let isFirst = !points.contains { $0.keepUntil != nil && hour(of: $0.receivedAt) == hour(of: now) }
        return isFirst && keep > .zero ? now.addingTimeInterval(keep / .seconds(1)) : nil
    }

    static func keeps(_ point: StoredPoint, now: Date) -> Bool { point.isPinned || now < point.keepUntil ?? .distantPast }

    private static func hour(of date: Date) -> Double { (date.timeIntervalSince1970 / 3_600).rounded(.down) }
}
