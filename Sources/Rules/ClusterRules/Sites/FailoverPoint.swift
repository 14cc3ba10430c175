import ClusterModel
import Foundation

/// Selects the recovery point of a failover, and estimates the data loss.
public enum FailoverPoint {
    /// The point whose ID starts with `prefix`; nil if there is none, or more than one.
    ///
    /// - Parameters:
    ///   - prefix: nil selects the newest point, unless a failback pinned it. Such a point has none of the other site's writes.
    ///   - points: The points in the order of their arrival.
    public static func select(_ prefix: String?, from points: [RecoveryPoint]) -> RecoveryPoint? {
        guard let prefix else { return points.last?.isPinned == true ? nil : points.last }
        let matches = points.filter { $0.id.uuidString.hasPrefix(prefix.uppercased()) }
        return matches.count == 1 ? matches[0] : nil
    }

    /// The age of a point, rounded up. The arrival time limits the error if the other site's clock is ahead.
    public static func dataLossSeconds(of point: RecoveryPoint, at now: Date) -> Int {
        let milliseconds = WallTime(now).rawValue - WallTime(min(point.capturedAt, point.receivedAt)).rawValue
        return Int(max(milliseconds + 999, 0) / 1_000)
    }
}
