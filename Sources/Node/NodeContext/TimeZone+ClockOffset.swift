import ClusterModel
import ClusterRules
import Foundation

extension TimeZone {
    /// The time zone in the form that the scheduling rules use.
    package var clockOffset: ClockOffset { { time in Int64(secondsFromGMT(for: time.date)) * 1_000 } }
}
