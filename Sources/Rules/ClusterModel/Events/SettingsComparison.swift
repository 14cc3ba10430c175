import Foundation

/// Compares the stored form of an object before and after a change, and returns the differences as event fields (decision 0149).
///
/// | Field | Content |
/// |---|---|
/// | `old.PATH`, `new.PATH` | A value before and after the change. |
/// | `removed.PATH`, `added.PATH` | The entries of a list, one on each line. |
/// | `reordered.PATH` | `true` if the remaining entries of a list have another order. |
/// | `omittedChanges` | The number of differences beyond the size limit. |
///
/// The fields are replicated state, so a change of this algorithm needs a new configuration level.
package struct SettingsComparison {
    /// Replaces a value that the event log must not contain.
    package static let hiddenValue = "(hidden)"
    static let fieldPrefixes = ["old.", "new.", "removed.", "added.", "reordered."]
    static let omittedField = "omittedChanges"
    /// The key in an encoder's `userInfo` that makes a ``Secret`` start with ``secretMark``.
    static var marksSecrets: CodingUserInfoKey {
        guard let key = CodingUserInfoKey(rawValue: "SettingsComparison.marksSecrets") else {
            preconditionFailure("Every string is a key.")
        }
        return key
    }
    static let secretMark = "\u{1}secret:"
    /// Text that can contain credentials without being a ``Secret``. A path also stands for the paths below it.
    private static let hiddenPaths = [
        "cloudInit.passwordHash", "cloudInit.userData", "cloudInit.network", "channel.webhook.url", "options", "caCertificates",
    ]
    /// Members that only Apus sets.
    private static let ignoredMembers: Set = ["name", "hotAdded", "generation", "longestHeartbeatTimeoutMilliseconds"]
    /// The configuration keeps some hundred events, and each write to the witness contains all of them.
    private static let byteLimit = 4_096
    private static let valueLimit = 400

    private enum Leaf: Equatable {
        case value(String)
        case list([String])

        var entries: [String] {
            switch self {
            case .value(let text): [text]
            case .list(let texts): texts
            }
        }
    }

    /// The differences; empty if there are none.
    package private(set) var fields: [String: String] = [:]
    private var byteCount = 0
    private var omitted = 0

    /// Compares two values that encode as JSON objects. nil stands for an object that does not exist.
    package init(from old: (any Encodable)?, to new: (any Encodable)?) {
        let (old, new) = (Self.leaves(of: old), Self.leaves(of: new))
        let paths = Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }.sorted()
        var lists: [String] = []
        for path in paths {
            let leaves = [old[path], new[path]].compactMap(\.self)
            let isHidden =
                Self.hiddenPaths.contains { path == $0 || path.hasPrefix($0 + ".") }
                || leaves.contains { $0.entries.contains { $0.utf8.starts(with: Self.secretMark.utf8) } }
            if !isHidden, leaves.contains(where: { if case .list = $0 { true } else { false } }) {
                lists.append(path)
                continue
            }
            let values = [("old.", old[path]), ("new.", new[path])].compactMap { prefix, leaf in
                leaf.map { (prefix + path, isHidden ? Self.hiddenValue : $0.entries.joined()) }
            }
            add(values)
        }
        // Lists come last, because a long one can use up the limit.
        for path in lists { compare(old[path]?.entries ?? [], new[path]?.entries ?? [], at: path) }
        if omitted > 0 { fields[Self.omittedField] = String(omitted) }
    }

    private mutating func compare(_ old: [String], _ new: [String], at path: String) {
        let (before, after) = (Self.divide(old, by: new), Self.divide(new, by: old))
        if before.common != after.common { add([("reordered." + path, "true")]) }
        for entry in after.own { add([("added." + path, entry)]) }
        for entry in before.own { add([("removed." + path, entry)]) }
    }

    /// Separates the entries that the other list also has. A repeated entry counts each time.
    private static func divide(_ list: [String], by other: [String]) -> (common: [String], own: [String]) {
        var counts = Dictionary(other.map { ($0, 1) }, uniquingKeysWith: +)
        return list.reduce(into: ([], [])) { parts, entry in
            counts[entry, default: 0] -= 1
            if counts[entry, default: 0] >= 0 { parts.common.append(entry) } else { parts.own.append(entry) }
        }
    }

    /// Adds the fields of one difference, or counts it as omitted.
    private mutating func add(_ values: [(key: String, text: String)]) {
        let lines = values.map { key, text in
            let scalars = text.unicodeScalars.prefix(Self.valueLimit).map { $0.changesLayout ? " " : $0 }
            return (key, String(String.UnicodeScalarView(scalars)) + (text.unicodeScalars.count > Self.valueLimit ? "..." : ""))
        }
        let size = lines.reduce(0) { $0 + (fields[$1.0] == nil ? $1.0.utf8.count : 1) + $1.1.utf8.count }
        guard byteCount + size <= Self.byteLimit else {
            omitted += 1
            return
        }
        byteCount += size
        for (key, line) in lines { fields[key] = fields[key].map { $0 + "\n" + line } ?? line }
    }

    // MARK: Paths

    private static func leaves(of settings: (any Encodable)?) -> [String: Leaf] {
        guard let settings else { return [:] }
        let encoder = JSONEncoder()
        encoder.userInfo[marksSecrets] = true
        var leaves: [String: Leaf] = [:]
        do { collect(try JSONDecoder().decode(JSONValue.self, from: encoder.encode(settings)), at: [], into: &leaves) } catch {
            preconditionFailure("Settings must be encodable: \(error)")
        }
        return leaves
    }

    private static func collect(_ value: JSONValue, at path: [String], into leaves: inout [String: Leaf]) {
        if let text = text(of: value), !path.isEmpty {
            leaves[path.joined(separator: ".")] = .value(text)
            return
        }
        switch value {
        case .object(let members):
            // The slot of a device changes when other devices are removed.
            let isDevice = path.count == 2 && ["disks", "interfaces"].contains(path[0])
            for (key, member) in members.sorted(by: { $0.key < $1.key }) where !ignoredMembers.contains(key) && !(isDevice && key == "port")
            {
                collect(member, at: path + [key], into: &leaves)
            }
        case .list(let items):
            let texts = items.compactMap(text(of:))
            if texts.count == items.count {
                leaves[path.joined(separator: ".")] = .list(texts)
                return
            }
            for (index, item) in items.enumerated() {
                let key = path + [item["name"].flatMap(text(of:)) ?? String(index + 1)]
                // An empty CD-ROM drive has no member.
                if item == [:] { leaves[key.joined(separator: ".")] = .value("empty") } else { collect(item, at: key, into: &leaves) }
            }
        default: break
        }
    }

    /// The text of a single value, or the case of an enum without associated values.
    private static func text(of value: JSONValue) -> String? {
        switch value {
        case .boolean(let flag): String(flag)
        case .integer(let number): String(number)
        case .unsigned(let number): String(number)
        case .number(let number): String(number)
        case .text(let text): text
        case .object(let members) where members.count == 1 && members.values.first == [:]: members.keys.first
        case .null, .list, .object: nil
        }
    }
}
