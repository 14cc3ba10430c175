import ArgumentParser
import ClusterModel
import Foundation

/// Numbers as people read and write them.
enum Units {
    /// `512 MiB`, `1.5 GiB`.
    static func bytes(_ count: UInt64) -> String {
        let (value, unit) = Quantity.scaled(bytes: Double(count), byteUnit: "B")
        let whole = value >= 9.95 || (value * 10).rounded() == value.rounded() * 10
        return "\(decimal(value, digits: whole ? 0 : 1)) \(unit)"
    }

    static func mebibytes(_ count: Int) -> String { bytes(UInt64(clamping: count).multipliedReportingOverflow(by: 1 << 20).partialValue) }

    /// `2026-03-01T12:00:00Z`.
    static func time(_ date: Date) -> String { date.formatted(.iso8601) }

    static func rate(_ bytesPerSecond: UInt64) -> String { bytes(bytesPerSecond) + "/s" }

    /// `0.4 ms`, `41 ms`, `2.35 s`, `1 min 12 s`.
    static func milliseconds(_ value: Double) -> String {
        guard value.isFinite, value >= 0 else { return "unknown" }
        switch value {
        case ..<9.95: return "\(decimal(value, digits: value == value.rounded() ? 0 : 1)) ms"
        case ..<999.5: return "\(decimal(value, digits: 0)) ms"
        case ..<9_995: return "\(decimal(value / 1_000, digits: 2)) s"
        case ..<59_950: return "\(decimal(value / 1_000, digits: 1)) s"
        case ..<3_599_500:
            let seconds = Int((value / 1_000).rounded())
            return seconds % 60 == 0 ? "\(seconds / 60) min" : "\(seconds / 60) min \(seconds % 60) s"
        case ..<360_000_000:
            let minutes = Int((value / 60_000).rounded())
            return minutes % 60 == 0 ? "\(minutes / 60) h" : "\(minutes / 60) h \(minutes % 60) min"
        default: return "more than 100 h"
        }
    }

    static func decimal(_ value: Double, digits: Int) -> String {
        guard value.isFinite, abs(value) < 1e15 else { return "unknown" }
        var scale = 1.0
        for _ in 0..<digits { scale *= 10 }
        let scaled = Int64((abs(value) * scale).rounded())
        let sign = value < 0 && scaled > 0 ? "-" : ""
        guard digits > 0 else { return sign + String(scaled) }
        let text = String(scaled)
        let padded = String(repeating: "0", count: max(0, digits + 1 - text.count)) + text
        return sign + padded.dropLast(digits) + "." + padded.suffix(digits)
    }

    /// `300ms`, `1.5s`, `2min`. Spaces are ignored.
    /// - Throws: `ValidationError` unless it is between 1 ms and an hour.
    static func parseMilliseconds(_ text: String) throws -> Int {
        guard Double(text)?.isFinite != true else { throw ValidationError("\"\(text)\" has no unit. Add ms, s or min.") }
        guard let milliseconds = Quantity.duration(text, in: .milliseconds), (1...3_600_000).contains(milliseconds) else {
            throw ValidationError("\"\(text)\" is not a valid duration. Use a value from 1ms to 60min, such as 300ms or 1.5s.")
        }
        return milliseconds
    }

    /// Returns the parser for an option that is named after its unit, such as `--days`. It accepts a number or a duration.
    static func parser(of unit: Quantity.TimeUnit) -> @Sendable (String) throws -> Int {
        { text in
            guard let count = Int(text) ?? Quantity.duration(text, in: unit) else {
                throw ValidationError("\"\(text)\" is not a whole number of \(unit). Use a number, or a duration such as 1d.")
            }
            return count
        }
    }

    /// `1Gbit`, `500 Mbit/s`, `50MB/s`.
    /// - Throws: `ValidationError` unless it is between 1 Mbit/s and 10 Tbit/s.
    static func parseBitsPerSecond(_ text: String) throws -> UInt64 {
        guard let bits = Quantity.bitsPerSecond(text), (1_000_000...10_000_000_000_000).contains(bits) else {
            throw ValidationError("\"\(text)\" is not a valid bandwidth. Use a value from 1Mbit to 10Tbit, such as 500Mbit or 1Gbit.")
        }
        return bits
    }
}
