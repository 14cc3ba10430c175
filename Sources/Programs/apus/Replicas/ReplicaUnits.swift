import ArgumentParser

/// Parses and formats the durations and rates of replication settings.
enum ReplicaUnits {
    private static let secondsByUnit: [Substring: Double] = [
        "s": 1, "sec": 1, "second": 1, "m": 60, "min": 60, "minute": 60, "h": 3_600, "hr": 3_600, "hour": 3_600, "d": 86_400, "day": 86_400,
        "w": 604_800, "week": 604_800,
    ]

    /// Parses `30s`, `5 minutes`, `1.5h` or `1h30m`. Only 0 needs no unit.
    static func parseSeconds(_ text: String) throws -> Int {
        let invalid = ValidationError(
            "\"\(text)\" is not a valid duration. Use whole seconds or more with a unit, such as 30s, 5min or 2h.")
        var rest = text.lowercased().filter { !$0.isWhitespace }[...]
        guard rest != "0" else { return 0 }
        var total = 0.0
        repeat {
            guard let part = rest.prefixMatch(of: /([0-9.]{1,9})([a-z]+)/), let number = Double(part.1),
                let factor = secondsByUnit[part.2.count > 2 && part.2.hasSuffix("s") ? part.2.dropLast() : part.2]
            else { throw invalid }
            total += number * factor
            rest = rest[part.range.upperBound...]
        } while !rest.isEmpty
        guard abs(total - total.rounded()) < 0.001, let seconds = Int(exactly: total.rounded()) else { throw invalid }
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
        let compact = text.filter { !$0.isWhitespace }
        guard !["0", "none", "off", "unlimited"].contains(compact.lowercased()) else { return 0 }
        let prefixes = ["": 1, "k": 1e3, "m": 1e6, "g": 1e9, "ki": 0x1p10, "mi": 0x1p20, "gi": 0x1p30]
        guard let match = compact.wholeMatch(of: /([0-9.]{1,10})([kmg]i?|)(bits?|b)(?:\/s|ps)?/.ignoresCase()),
            let number = Double(match.1), let factor = prefixes[match.2.lowercased()]
        else { throw ValidationError("\"\(text)\" is not a valid bandwidth. Use a rate with a unit, such as 50Mbit or 5MB/s, or none.") }
        // A tiny rate must not round to 0, which means no limit.
        return max(1, UInt64(number * factor / (match.3 == "B" ? 1 : 8)))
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
