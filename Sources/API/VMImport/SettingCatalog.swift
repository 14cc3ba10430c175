import ClusterModel
import VMDefinitions

/// Lists the settings of a source that its reader has not taken. The catalog only sorts them: a setting that it does not know is dropped.
struct SettingCatalog {
    enum Category: CaseIterable {
        /// Apus has no equivalent.
        case unsupported
        /// Apus has its own device or fixed value.
        case replaced
        case hostTuning
        case management
        /// The value is off or empty, or the device is absent.
        case inactive
    }

    /// A category, and the short name under which the preview shows its settings.
    struct Entry {
        var category: Category
        var name: String?
    }

    private var entries: [String: Entry] = [:]
    /// The paths that have entries below them.
    private var parents: Set<String> = []
    private let containers: Set<String>
    private let hasOffValues: Bool

    /// - Parameters:
    ///   - containers: The names that the preview omits from a path.
    ///   - hasOffValues: Whether an unlisted setting that is empty or off has no effect. In libvirt, an empty element enables a feature.
    ///   - patterns: Paths, separated by white space. Digits and letter case do not matter. `*/NAME` matches below any setting that is
    ///     partly taken or listed, and `a.b` also matches `a.b.c`.
    init(containers: Set<String> = [], hasOffValues: Bool = true, _ patterns: [Category: String]) {
        (self.containers, self.hasOffValues) = (containers, hasOffValues)
        for (category, list) in patterns {
            for pattern in list.split(whereSeparator: \.isWhitespace) {
                let parts = pattern.split(separator: "/")
                let path = parts.map(Self.normalized)
                entries[path.joined(separator: "/")] = Entry(category: category, name: shortName(parts.drop { $0 == "*" }))
                for count in 1..<path.count { parents.insert(path.prefix(count).joined(separator: "/")) }
            }
        }
    }

    /// Returns one finding for each category that has settings, and one more if the VM has devices of its host.
    func findings(for root: SourceSetting) -> [ImportFinding] {
        var found: [(key: String, entry: Entry)] = []
        for child in root.children { collect(child, below: "", inherited: nil, into: &found) }
        var findings: [ImportFinding] = Category.allCases.compactMap { category in
            let members = found.filter { $0.entry.category == category }
            guard !members.isEmpty else { return nil }
            let names = members.map { (category == .unsupported ? nil : $0.entry.name) ?? shortName($0.key.split(separator: "/")) }
            let list = Self.list(names, limit: category == .unsupported ? 200 : category == .replaced ? 30 : 8)
            return ImportFinding(category.outcome, "\(category.introduction): \(list).", settings: members.map(\.key).uniqued())
        }
        let hostDevice = #/(?:^|/)(?:hostpci\d*|usb\d+|hostdev|pciPassthru\d+|usb\.autoConnect)\b/#.ignoresCase().wordBoundaryKind(.simple)
        if found.contains(where: { $0.entry.category == .unsupported && $0.key.contains(hostDevice) }) {
            let advice = "Map each device, as in `apus device add gpu n1:0000:01:00`. Then set pciDevices or usbDevices of the VM."
            findings.append(ImportFinding(.dropped, "The PCI and USB devices of the source host are not assigned. \(advice)"))
        }
        return findings
    }

    private func collect(_ setting: SourceSetting, below parent: String, inherited: Entry?, into found: inout [(key: String, entry: Entry)])
    {
        let name = Self.normalized(setting.name[...])
        let entry = setting.category ?? entry(for: name, below: parent) ?? inherited
        // Containers do not count, so that a pattern matches wherever a format allows the setting.
        let isContainer = containers.contains(name)
        let path = isContainer ? parent : parent + name + "/"
        let isSplit = setting.isPartlyTaken || isContainer || setting.category == nil && parents.contains(parent + name)
        if !isSplit || setting.value != nil && !setting.isTaken {
            found.append((setting.key, entry ?? Entry(category: isOff(setting) ? .inactive : .unsupported)))
        }
        guard isSplit else { return }
        for child in setting.children { collect(child, below: path, inherited: entry, into: &found) }
    }

    private func entry(for name: String, below parent: String) -> Entry? {
        var name = name[...]
        while true {
            if let entry = entries[parent + name] ?? entries["*/" + name] { return entry }
            guard let dot = name.lastIndex(of: ".") else { return nil }
            name = name[..<dot]
        }
    }

    private func isOff(_ setting: SourceSetting) -> Bool {
        guard hasOffValues else { return false }
        guard setting.children.isEmpty else { return setting["@enabled"]?.flag == false || setting["@mode"]?.word == "disabled" }
        return setting.flag == false || [nil, "none", "unlimited", "all"].contains(setting.word)
    }

    private func shortName(_ parts: some Sequence<Substring>) -> String {
        parts.filter { !containers.contains($0.lowercased()) }.joined(separator: "/")
    }

    private static func normalized(_ name: Substring) -> String {
        String(decoding: name.lowercased().utf8.prefix(200).filter { !(0x30...0x39).contains($0) }, as: UTF8.self)
    }

    private static func list(_ names: [String], limit: Int) -> String {
        let names = names.uniqued()
        return names.prefix(limit).map(quoted).joined(separator: ", ") + (names.count > limit ? " and \(names.count - limit) more" : "")
    }
}

extension SettingCatalog.Category {
    fileprivate var outcome: ImportOutcome {
        switch self {
        case .unsupported: .dropped
        case .replaced: .changed
        case .hostTuning, .management, .inactive: .ignored
        }
    }

    fileprivate var introduction: String {
        switch self {
        case .unsupported: "These settings are not imported"
        case .replaced: "Apus uses its own devices and defaults instead of these settings"
        case .hostTuning: "Tuning for the source host is ignored"
        case .management: "Management data of the source is ignored"
        case .inactive: "Settings that are off or empty are ignored"
        }
    }
}

extension [String] {
    /// The first occurrence of each element, in order.
    func uniqued() -> [String] {
        var seen: Set<String> = []
        return filter { seen.insert($0).inserted }
    }
}
