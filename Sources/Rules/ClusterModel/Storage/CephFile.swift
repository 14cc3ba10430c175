import Foundation

/// A `ceph.conf` or a Ceph keyring. Both are INI files. Lines that cannot be parsed are ignored.
public struct CephFile: Sendable {
    /// The options by section. Names are in lowercase, with underscores between words.
    private var sections: [String: [String: Secret]] = [:]
    /// The content of a file that has only a key, as `ceph auth get-key` prints it.
    private let bareKey: Secret?

    /// Parses the text of a file.
    public init(_ text: String) {
        bareKey = RBDImage.isKey(text.trimmedOption) ? Secret(text.trimmedOption) : nil
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map(Self.removingComment)
        var section = "global"
        for line in lines.joined(separator: "\n").replacingOccurrences(of: "\\\n", with: "").split(separator: "\n") {
            if line.hasPrefix("["), line.hasSuffix("]") {
                section = line.dropFirst().dropLast().trimmedOption
            } else if let equals = line.firstIndex(of: "=") {
                let name = line[..<equals].lowercased().split { $0.isWhitespace || $0 == "_" || $0 == "-" }.joined(separator: "_")
                let value = line[equals...].dropFirst().trimmedOption.trimmingCharacters(in: CharacterSet(charactersIn: "\"'"))
                sections[section, default: [:]][name] = Secret(value)
            }
        }
    }

    /// The users that have a key, without the `client.` prefix.
    public var users: [String] {
        sections.filter { $0.key.hasPrefix("client.") && $0.value["key"] != nil }.keys.map(RBDImage.userName).sorted()
    }

    /// The key of a user; nil if the file has none.
    public func key(of user: String) -> Secret? { sections["client." + RBDImage.userName(user)]?["key"] ?? bareKey }

    /// The monitors that apply to a user: `mon_host`, or else the `mon_addr` of each monitor section.
    public func monitors(for user: String) -> [String] {
        let hosts = ["client." + RBDImage.userName(user), "client", "global"].compactMap { sections[$0]?["mon_host"] }
        let legacy = sections.keys.filter { $0.hasPrefix("mon.") }.sorted().compactMap { sections[$0]?["mon_addr"] }
        return (hosts.first.map { [$0] } ?? legacy).flatMap { Self.monitors(in: $0.exposed) }
    }

    /// Splits a list at commas, semicolons and spaces. The addresses of one monitor, `[v2:HOST:3300,v1:HOST:6789]`, stay together.
    public static func monitors(in list: String) -> [String] {
        var (entries, depth) = ([""], 0)
        for character in list {
            if character == "[" { depth += 1 } else if character == "]" { depth -= 1 }
            if depth == 0, character.isWhitespace || character == "," || character == ";" {
                entries.append("")
            } else if !character.isWhitespace {
                entries[entries.count - 1].append(character)
            }
        }
        return entries.filter { !$0.isEmpty }
    }

    private static func removingComment(_ line: Substring) -> String {
        var quote: Character?
        for (index, character) in zip(line.indices, line) {
            if quote == nil, character == "#" || character == ";" { return line[..<index].trimmedOption }
            if character == quote { quote = nil } else if quote == nil, character == "\"" || character == "'" { quote = character }
        }
        return line.trimmedOption
    }
}

extension RBDImage {
    /// The image with one entry per monitor, without the `client.` prefix, and without spaces around the key.
    public var normalized: RBDImage {
        RBDImage(
            monitors: monitors.flatMap(CephFile.monitors(in:)), pool: pool, image: image, user: Self.userName(user),
            key: Secret(key.exposed.trimmedOption))
    }

    /// Why the settings are invalid; nil if they are valid. The message quotes no input, because a key can be in the wrong field.
    public var problem: String? {
        guard [pool, image].allSatisfy({ $0.isOneLine && !$0.contains("/") && !$0.contains("@") }) else {
            return "Invalid image name. Use POOL/IMAGE, without a namespace or snapshot."
        }
        guard (1...32).contains(monitors.count), monitors.allSatisfy(Self.isMonitor) else {
            return "Invalid monitor list. Specify 1 to 32 host names or addresses, such as 192.0.2.1,192.0.2.2:3300."
        }
        guard Self.consists(user, ofAlphanumericsAnd: "._-@") else { return "Invalid Ceph user. Use a name such as apus or client.apus." }
        return Self.isKey(key.exposed) ? nil : "Invalid Ceph key. To show the key, run on a Ceph host: ceph auth get-key client.\(user)"
    }

    fileprivate static func userName(_ name: String) -> String { String(name.trimmedOption.trimmingPrefix("client.")) }

    /// A key has a 12-byte header, which ends with the length of the secret.
    fileprivate static func isKey(_ text: String) -> Bool {
        guard let bytes = Data(base64Encoded: text), bytes.count >= 28 else { return false }
        return bytes.count - 12 == Int(bytes[10]) + 256 * Int(bytes[11])
    }

    private static func isMonitor(_ text: String) -> Bool {
        consists(text, ofAlphanumericsAnd: "._-:[],/%") && text.count { $0 == "[" } == text.count { $0 == "]" }
    }

    private static func consists(_ text: String, ofAlphanumericsAnd others: String) -> Bool {
        text.isOneLine && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
    }
}

extension StringProtocol {
    fileprivate var trimmedOption: String { trimmingCharacters(in: .whitespacesAndNewlines) }
}
