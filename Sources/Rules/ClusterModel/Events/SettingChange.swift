/// A changed value, or an entry that was added to or removed from a list. It is formatted for display.
public struct SettingChange: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The setting, such as memory or disk root size.
    public var setting: String
    /// The previous value, or the removed entry. Absent if there was none.
    public var old: String?
    /// The new value, or the added entry. Absent if there is none.
    public var new: String?

    /// Creates a change.
    public init(_ setting: String, old: String? = nil, new: String? = nil) { (self.setting, self.old, self.new) = (setting, old, new) }

    /// The change in one line, such as `memory: 1 GiB -> 2 GiB`.
    public var description: String {
        switch (old, new) {
        case (let old?, let new?): "\(setting): \(old == new ? "changed" : "\(old) -> \(new)")"
        case (let old?, nil): "\(setting): -\(old)"
        case (nil, let new): "\(setting): +\(new ?? "")"
        }
    }

    /// Formats the fields of a ``SettingsComparison``; nil if there are none.
    static func all(in fields: [String: String], ofVM isVM: Bool) -> [SettingChange]? {
        let paths = fields.keys.compactMap { key in
            SettingsComparison.fieldPrefixes.first(where: key.hasPrefix).map { String(key.dropFirst($0.count)) }
        }
        var changes = Set(paths).sorted().flatMap { path in
            let format = Format(path, isVM: isVM)
            func entries(_ prefix: String) -> [String] { fields[prefix + path]?.split(separator: "\n").map(String.init) ?? [] }
            var changes = entries("removed.").map { Self(format.name, old: $0) } + entries("added.").map { Self(format.name, new: $0) }
            if fields["reordered." + path] != nil { changes.append(Self("order of \(format.name)", old: "previous", new: "changed")) }
            let (old, new) = (fields["old." + path], fields["new." + path])
            if old != nil || new != nil { changes.append(Self(format.name, old: format.text(old), new: format.text(new))) }
            return changes
        }
        if let count = fields[SettingsComparison.omittedField] { changes.append(Self("further changes", new: "\(count), not recorded")) }
        return changes.isEmpty ? nil : changes
    }

    /// The name and the unit of a stored property.
    private struct Format {
        var name: String
        private let property: String
        private var absentValue: String?

        init(_ path: String, isVM: Bool) {
            let parts = path.split(separator: ".").map(String.init)
            (name, property) = (parts.joined(separator: " "), parts.last ?? "")
            guard isVM else { return }
            func info(in table: [SettingInfo]) -> SettingInfo? { table.first { [property] in $0.property == property } }
            switch (parts.first, parts.count) {
            case (_, 1):
                let setting = info(in: VMSettings.table.vm)
                (name, absentValue) = (setting?.key ?? name, setting?.absentValue)
            case ("disks", 3): name = "disk \(parts[1]) \(info(in: VMSettings.table.disk)?.key ?? property)"
            case ("interfaces", 3): name = "adapter \(parts[1]) \(info(in: VMSettings.table.adapter)?.key ?? property)"
            case ("cdroms", _): name = "cdrom \(parts.dropFirst().joined(separator: " "))"
            default: break
            }
        }

        func text(_ value: String?) -> String? {
            guard let value, let number = UInt64(value) else { return value ?? absentValue }
            return switch property {
            case _ where property.hasSuffix("MiB"): Quantity.text(mebibytes: number)
            case "byteCount": Quantity.text(bytes: number)
            case "bytesPerSecondLimit", "bytesPerSecond": Quantity.text(bytes: number) + "/s"
            case "bitsPerSecondLimit": "\(number / 1_000_000) Mbit/s"
            case "minute": BackupPlan.time(ofMinute: Int(clamping: number))
            default: value
            }
        }
    }
}
