public import ClusterModel
import Foundation

extension VMDefinitionFile {
    /// The documented form of a definition, every field written out; ``parse(_:fileName:newID:)`` gives the same value back. A disk that gets
    /// its image's size has none.
    public static func yaml(of definition: VMDefinition) -> String {
        lines(VMSettings.vm, of: definition) { key in
            switch key {
            case "disks": return list(key, definition.disks.map { lines(VMSettings.disk, of: $0, indent: "    ") })
            case "networks": return list(key, definition.interfaces.map { lines(VMSettings.adapter, of: $0, indent: "    ") })
            case "firmware" where !definition.firmware.kernelFields.isEmpty:
                return ["firmware:"] + definition.firmware.kernelFields.map { "  \($0.name): \($0.text)" }
            case "cloudInit":
                let fields = definition.cloudInit.map { lines(VMSettings.cloudInit, of: $0, indent: "  ") }
                return fields.map { $0.isEmpty ? ["cloudInit: {}"] : ["cloudInit:"] + $0 }
            default: return nil
            }
        }.joined(separator: "\n") + "\n"
    }

    /// - Parameter section: Returns the lines of a key that has nested fields, and nil for other keys.
    private static func lines<Root>(
        _ settings: [Setting<Root>], of root: Root, indent: String = "", section: (String) -> [String]? = { _ in nil }
    ) -> [String] {
        settings.flatMap { setting -> [String] in
            let key = setting.info.key
            if let lines = section(key) { return lines }
            // A flag whose nil has a meaning is written only if it differs from the default.
            let isFlag = setting.type == .boolean && setting.absentValue != nil
            let isWritten = isFlag ? setting.isCustomized(in: root) : setting.storage.words(root) != nil
            guard isWritten, setting.type != .state, let words = setting.words(of: root) else { return [] }
            let text = words.joined()
            switch setting.info.type {
            case .sshKeys: return ["\(indent)\(key):"] + words.map { "\(indent)  - \(doubleQuoted($0))" }
            case .yaml where EmbeddedYAML.isPlain(text): return ["\(indent)\(key):"] + indented(text)
            case .yaml, .script: return block(key, text, indent: indent)
            case .prose where text.contains("\n"): return block(key, text, indent: indent)
            case _ where key == "rules": return ["\(indent)\(key):"] + words.map { "\(indent)  - \(doubleQuoted($0))" }
            default: return ["\(indent)\(key): \(setting.inlineYAML(words))"]
            }
        }
    }

    /// A list of mappings, whose lines are indented by four spaces.
    private static func list(_ key: String, _ entries: [[String]]) -> [String] {
        guard !entries.isEmpty else { return ["\(key): []"] }
        return ["\(key):"] + entries.flatMap { ["  - " + $0[0].dropFirst(4)] + $0.dropFirst() }
    }

    /// Text as it is, where YAML gives that back and it holds nothing invisible; else in quotes.
    private static func block(_ field: String, _ text: String, indent: String) -> [String] {
        let isPlain = text.unicodeScalars.allSatisfy { scalar in
            scalar != "\r" && !InvisibleCharacter.isOne(scalar) && scalar.properties.generalCategory != .unassigned
        }
        guard isPlain, text.first?.isWhitespace == false else { return ["\(indent)\(field): \(doubleQuoted(text))"] }
        // YAML 1.1 section 9.1.2.2: one end of line at the end is kept, unless a sign says none or all.
        let sign = !text.hasSuffix("\n") ? "-" : text.hasSuffix("\n\n") ? "+" : ""
        return ["\(indent)\(field): |\(sign)"] + indented(text)
    }

    private static func indented(_ text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return (text.hasSuffix("\n") ? lines.dropLast() : lines[...]).map { $0.isEmpty ? "" : "    " + $0 }
    }

    /// Unquoted where that reads back as the same text: letters, digits and hyphens, but not YAML's words for nothing.
    package static func plain(_ text: String) -> String {
        let safe = text.utf8.allSatisfy { byte in
            byte < 128 && (Character(UnicodeScalar(byte)).isLetter || Character(UnicodeScalar(byte)).isNumber || "-._".utf8.contains(byte))
        }
        let startsSafely = text.first.map { $0.isLetter || $0.isNumber } ?? false
        return safe && startsSafely && text.lowercased() != "null" ? text : doubleQuoted(text)
    }

    /// YAML 1.1 section 5.6: the escapes of double-quoted text.
    static func doubleQuoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\u{20}"..."\u{7e}": result.unicodeScalars.append(scalar)
            case _ where scalar.properties.isAlphabetic && !InvisibleCharacter.isOne(scalar): result.unicodeScalars.append(scalar)
            default:  // beyond letters are line separators and the like; all of that is escaped
                let digits = String(scalar.value, radix: 16)
                result += "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
            }
        }
        return result + "\""
    }
}

extension Setting {
    /// The YAML of the values on one line.
    func inlineYAML(_ words: [String]) -> String {
        let texts = words.map { word in
            info.type == .word
                ? VMDefinitionFile.plain(word) : [.text, .prose].contains(info.type) ? VMDefinitionFile.doubleQuoted(word) : word
        }
        return info.isList ? "[\(texts.joined(separator: ", "))]" : texts.joined()
    }
}

extension Firmware {
    /// The YAML fields of a direct kernel boot; empty for other firmware.
    var kernelFields: [(name: String, text: String)] {
        guard case .kernel(let path, let initrd, let commandLine) = self else { return [] }
        let fields: [(String, String?)] = [("kernel", path), ("initrd", initrd), ("commandLine", commandLine)]
        return fields.compactMap { name, text in text.map { (name, VMDefinitionFile.doubleQuoted($0)) } }
    }
}
