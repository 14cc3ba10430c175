public import ClusterModel

/// A limit of a disk or a network adapter. The raw value is its key in a definition file and in `apus vm set`.
enum DeviceLimit: String, CaseIterable {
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

    /// Text that is not a valid limit.
    struct Invalid: Error { var message: String }

    /// - Returns: nil for `none`.
    func parse(_ text: String) throws(Invalid) -> UInt64? {
        if Quantity.isUnlimited(text) { return nil }
        let units: UInt64? =
            switch self {
            case .iops: UInt64(text)
            case .bandwidth: Quantity.mebibytesPerSecond(text)
            case .rate: Quantity.megabitsPerSecond(text)
            }
        guard let units, range.contains(units) else { throw Invalid(message: "\(quoted(text)) is not a valid limit. \(hint)") }
        return units * unit
    }

    /// Formats a value so that ``parse(_:)`` returns it.
    func text(_ value: some BinaryInteger) -> String {
        let units = UInt64(clamping: value) / unit
        return switch self {
        case .iops: "\(units)"
        case .bandwidth: Quantity.text(mebibytes: units) + "/s"
        case .rate: units.isMultiple(of: 1_000) ? "\(units / 1_000) Gbit/s" : "\(units) Mbit/s"
        }
    }

    /// Returns why a value from the API is invalid, or nil.
    func problem(_ value: (some BinaryInteger)?) -> String? {
        guard let value else { return nil }
        let (units, rest) = UInt64(clamping: value).quotientAndRemainder(dividingBy: unit)
        return rest == 0 && range.contains(units) ? nil : "\(value) is not a valid limit. \(hint)"
    }

    /// Sets or removes the limit of the named device.
    func set(_ name: String, to text: String, in definition: VMDefinition) throws(DefinitionErrors) -> VMDefinition {
        func invalid(_ message: String) -> DefinitionErrors {
            DefinitionErrors([DefinitionProblem(field: "\(rawValue).\(name)", message: message)])
        }
        let noun = self == .rate ? "network adapter" : "disk"
        let names = self == .rate ? definition.interfaces.map(\.name) : definition.disks.map(\.name)
        guard let index = names.firstIndex(of: name) else {
            let available = names.isEmpty ? "none" : names.joined(separator: ", ")
            throw invalid(
                "\(definition.name) has no \(noun) \(quoted(name)). Available \(noun)s: \(available). "
                    + "Use iops and bandwidth for a disk, and rate for a network adapter.")
        }
        let value: UInt64?
        do { value = try parse(text) } catch { throw invalid(error.message) }
        var changed = definition
        switch self {
        case .iops: changed.disks[index].iopsLimit = value.map { Int($0) }
        case .bandwidth: changed.disks[index].bytesPerSecondLimit = value
        case .rate: changed.interfaces[index].bitsPerSecondLimit = value
        }
        return changed
    }
}

extension VMDisk {
    /// The limits for display, such as `500 IOPS, 50 MiB/s`; nil without limits.
    public var limitText: String? {
        let limits = [iopsLimit.map { "\($0) IOPS" }, bytesPerSecondLimit.map { DeviceLimit.bandwidth.text($0) }].compactMap(\.self)
        return limits.isEmpty ? nil : limits.joined(separator: ", ")
    }
}

extension VMInterface {
    /// The limit for display, such as `100 Mbit/s`; nil without a limit.
    public var limitText: String? { bitsPerSecondLimit.map { DeviceLimit.rate.text($0) } }
}
