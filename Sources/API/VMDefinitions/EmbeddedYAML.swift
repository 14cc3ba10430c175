import Yams

/// YAML that a definition carries for the guest.
enum EmbeddedYAML {
    static let anchorProblem = "uses a YAML anchor or alias, which is not supported. Write the value in full."

    /// What is wrong with a text that is to be a group of fields, or nothing but comments; nil when it is.
    ///
    /// - Parameter judge: Looks for more in the fields; nil stands for none.
    static func problem(in text: String, judge: (Node?) -> String? = { _ in nil }) -> String? {
        guard !hasManyAliases(text) else { return anchorProblem }
        do {
            let parser = try Parser(yaml: text, encoding: .utf8)
            guard let root = try parser.singleRoot() else { return judge(nil) }
            guard case .mapping = root else { return "is not a YAML mapping. Write each field as name: value." }
            // Nodes know their anchors only as long as the parser, which owns them, is there.
            return withExtendedLifetime(parser) { judge(root) }
        } catch let error as YamlError {
            let (line, message) = VMDefinitionFile.explanation(of: error)
            return "has an error in line \(line) of its text: \(message)"
        } catch {
            return "cannot be read: \(error)"
        }
    }

    /// Yams expands aliases when it reads, and compares mapping keys in full: a few dozen aliases of aliases used as keys would take hours.
    /// This many cannot.
    static func hasManyAliases(_ text: String) -> Bool {
        // Only these characters begin the name of an alias in libyaml; `* * * * *` and `*.log` are none.
        func beginsName(_ byte: UInt8) -> Bool {
            let character = Character(UnicodeScalar(byte))
            return byte < 128 && (character.isLetter || character.isNumber || byte == UInt8(ascii: "_") || byte == UInt8(ascii: "-"))
        }
        return zip(text.utf8, text.utf8.dropFirst()).count { $0 == UInt8(ascii: "*") && beginsName($1) } > 24
    }

    /// Stops at the first, so that what aliases repeat is not walked through.
    static func hasAnchor(_ node: Node) -> Bool {
        if node.anchor != nil { return true }
        return switch node {
        case .sequence(let sequence): sequence.contains(where: hasAnchor)
        case .mapping(let mapping): mapping.contains { hasAnchor($0.key) || hasAnchor($0.value) }
        default: false
        }
    }

    /// The static IP addresses in a network configuration for cloud-init (`addresses` in version 2, `address` in version 1).
    static func fixedAddresses(in text: String) -> [String] {
        func find(_ node: Node, isAddress: Bool) -> [String] {
            switch node {
            case .sequence(let sequence): return sequence.flatMap { find($0, isAddress: isAddress) }
            // Netplan allows an address as the key of its options.
            case .mapping(let mapping) where isAddress: return mapping.compactMap { $0.key.scalar?.string }
            case .mapping(let mapping):
                return mapping.flatMap { pair -> [String] in
                    let key = pair.key.scalar?.string ?? ""
                    return ["nameservers", "routes"].contains(key)
                        ? [] : find(pair.value, isAddress: ["addresses", "address"].contains(key))
                }
            case .scalar(let scalar) where isAddress: return [scalar.string]
            default: return []
            }
        }
        guard !hasManyAliases(text), let root = try? compose(yaml: text), !hasAnchor(root) else { return [] }
        return find(root, isAddress: false)
    }

    /// The fields as a text of their own, without comments.
    static func text(of node: Node) -> String? { try? serialize(node: node, width: -1, allowUnicode: true) }

    /// Whether the text is as ``text(of:)`` writes it, so that its fields can stand in a definition and give the same text again.
    static func isPlain(_ text: String) -> Bool {
        problem(in: text) { root in root.map { !hasAnchor($0) && self.text(of: $0) == text } == true ? nil : "is written in another way." }
            == nil
    }
}
