import ArgumentParser
import ClusterModel

/// Parses and formats the durations and rates of replication settings.
enum ReplicaUnits {
    /// Parses `30s`, `5 minutes`, `1.5h` or `1h30m`. Only 0 needs no unit.
    static func parseSeconds(_ text: String) throws -> Int {
        guard let seconds = Quantity.duration(text, in: .seconds) else {
            throw ValidationError("\"\(text)\" is not a valid duration. Use whole seconds or more with a unit, such as 30s, 5min or 2h.")
        }
        return seconds
    }

    /// Parses a duration of whole hours, or `none`.
    static func parseHours(_ text: String) throws -> Int {
        let seconds = text.lowercased() == "none" ? 0 : try parseSeconds(text)
        guard seconds % 3_600 == 0 else { throw ValidationError("Recovery points are hourly. Use whole hours, such as 12h or 2d.") }
        return seconds / 3_600
    }

    /// Parses `50Mbit`, `50 Mbps`, `5MB/s` or `5MiB/s`. Returns 0 for `none`.
    static func parseBytesPerSecond(_ text: String) throws -> UInt64 {
        guard text != "0", !Quantity.isUnlimited(text) else { return 0 }
        guard let bits = Quantity.bitsPerSecond(text) else {
            throw ValidationError("\"\(text)\" is not a valid bandwidth. Use a rate with a unit, such as 50Mbit or 5MB/s, or none.")
        }
        // A tiny rate must not round to 0, which means no limit.
        return max(1, bits / 8)
    }

    /// `45 s`, `1 min 30 s`, `36 h`, `6 d 2 h`.
    static func duration(_ seconds: Double) -> String {
        if seconds < 59.5 { return "\(Units.decimal(max(0, seconds), digits: 0)) s" }
        if seconds < 172_800 { return Units.milliseconds(seconds.rounded() * 1_000) }
        let hours = Int(min(seconds, 1e12) / 3_600)
        return "\(hours / 24) d" + (hours % 24 == 0 ? "" : " \(hours % 24) h")
    }

    /// `50 Mbit/s`, `0.8 Mbit/s`.
    static func bandwidth(_ bytesPerSecond: UInt64) -> String {
        Units.decimal(Double(bytesPerSecond) / 125_000, digits: bytesPerSecond % 125_000 == 0 ? 0 : 1) + " Mbit/s"
    }
}
