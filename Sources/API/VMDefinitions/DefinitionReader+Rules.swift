import ClusterModel
import Foundation
import Yams

extension DefinitionReader {
    /// Reads one firewall rule or a list of them. Unlike other lists, a single value is not split at commas.
    package mutating func rules(_ node: Node, path: String) -> [FirewallRule] {
        refuseAnchor(node, path: path)
        let elements = node.sequence.map(Array.init) ?? [node]
        guard elements.count <= FirewallRule.countLimit else {
            note(path, "has \(elements.count) rules. The maximum is \(FirewallRule.countLimit).", line: line(node))
            return []
        }
        return elements.enumerated().compactMap { index, element in
            let field = "\(path)[\(index)]"
            guard let text = scalar(element, path: field) else { return nil }
            if let rule = FirewallRule(text) { return rule }
            // YAML reads `[in accept tcp port 80,443]` as two elements.
            let isFragment = index > 0 && text.first?.isHexDigit == true && text.contains(where: \.isNumber) && !text.hasPrefix("accept")
            let advice = "A comma separates this value from the previous rule. Enclose that rule in quotes."
            note(field, isFragment ? advice : FirewallRule.problem(in: text) ?? FirewallRule.mistake, line: line(element))
            return nil
        }
    }
}

extension VMDefinitionFile {
    /// The size limit of a file including its firewall rules, which do not count toward ``maximumByteCount``.
    public static let maximumByteCountWithRules = 1 << 20

    /// The size of a text without its firewall rules. They contain no nested YAML, so they are cheap to parse.
    static func byteCountWithoutRules(of text: String) -> Int {
        let rules = text.utf8.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\"") }.filter { part in
            FirewallRule(String(decoding: part, as: UTF8.self).trimmingCharacters(in: ["-", " ", "\r"])) != nil
        }
        // The indentation, the quotes and the separator of an element have up to 12 bytes.
        return text.utf8.count - rules.map { $0.count + 12 }.reduce(0, +)
    }
}
