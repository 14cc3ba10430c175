/// A limit of a disk or a network adapter.
package enum DeviceLimit: Sendable {
    /// Requests per second of a disk.
    case iops
    /// Bytes per second of a disk.
    case bandwidth
    /// Bits per second of a network adapter.
    case rate

    /// Every valid value is a multiple of this unit.
    var unit: UInt64 {
        switch self {
        case .iops: 1
        case .bandwidth: 1 << 20
        case .rate: 1_000_000
        }
    }

    /// The valid values in units. One second at the lowest rate must fit an offloaded packet of 64 KiB.
    var range: ClosedRange<UInt64> {
        switch self {
        case .iops: 10...10_000_000
        case .bandwidth: 1...1_048_576
        case .rate: 1...100_000
        }
    }

    private var hint: String {
        switch self {
        case .iops: "Use 10 to 10000000 requests per second, or none."
        case .bandwidth: "Use whole MiB/s from 1 MiB/s to 1 TiB/s, such as 50MiB/s, or none."
        case .rate: "Use whole Mbit/s from 1 Mbit/s to 100 Gbit/s, such as 100Mbit/s, or none."
        }
    }

    /// The format of the setting. It represents `none` as 0.
    func format<Value: BinaryInteger & Sendable>(_ syntax: String) -> ValueFormat<Value> {
        ValueFormat(
            type: self == .iops ? .integer : .rate, syntax: syntax + "|none", reason: "is not a valid limit. \(hint)",
            parse: { parse($0).map { Value($0) } }, text: { $0 == 0 ? "none" : text($0) })
    }

    private func parse(_ text: String) -> UInt64? {
        if Quantity.isUnlimited(text) { return 0 }
        let units: UInt64? =
            switch self {
            case .iops: UInt64(text)
            case .bandwidth: Quantity.mebibytesPerSecond(text)
            case .rate: Quantity.megabitsPerSecond(text)
            }
        return units.flatMap { range.contains($0) ? $0 * unit : nil }
    }

    /// Formats a value so that ``parse(_:)`` returns it.
    package func text(_ value: some BinaryInteger) -> String {
        let units = UInt64(clamping: value) / unit
        return switch self {
        case .iops: "\(units)"
        case .bandwidth: Quantity.text(mebibytes: units) + "/s"
        case .rate: units.isMultiple(of: 1_000) ? "\(units / 1_000) Gbit/s" : "\(units) Mbit/s"
        }
    }

    /// Returns why a value from the API is invalid, or nil.
    package func problem(_ value: (some BinaryInteger)?) -> String? {
        guard let value else { return nil }
        let (units, rest) = UInt64(clamping: value).quotientAndRemainder(dividingBy: unit)
        return rest == 0 && range.contains(units) ? nil : "\(value) is not a valid limit. \(hint)"
    }
}
