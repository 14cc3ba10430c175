public import ClusterModel
public import Foundation
import Yams

/// The text form of a machine definition: YAML, and so also JSON. `Docs/vm-definitions.md` describes it field by field.
public enum VMDefinitionFile {
    /// Far more than the largest sensible definition, and little enough that no construction in it costs noticeable work.
    public static let maximumByteCount = 65_536
    /// What a machine gets whose file names no CPU.
    public static let defaultCPUModel = ProcessorLevel.bestModel
    /// What a machine gets whose file names no machine type. A constant of Apus: a newer QEMU does not change it.
    public static let defaultMachineType = VMSettings.defaultMachineType

    /// Reads a definition, or finds everything that is wrong with it.
    ///
    /// - Parameters:
    ///   - fileName: As the operator named it, for messages.
    ///   - newID: The machine's UUID when the file gives none.
    ///   - mayLackSizes: A disk may have no size, and 0 bytes then: it gets its image's.
    /// - Throws: all problems at once, each with its line. Only what makes the text unreadable as YAML (and a key given twice) is
    ///   reported alone.
    public static func parse(
        _ text: String, fileName: String, newID: UUID = UUID(), mayLackSizes: Bool = false
    ) throws(DefinitionErrors) -> VMDefinition {
        let definition = try read(text, fileName: fileName, mayLackSizes: mayLackSizes) { $0.definition($1, newID: newID) }
        return restoringAddresses(of: definition, from: text)
    }

    /// Parses one YAML document within the limits of a definition, and passes its root to `body`.
    package static func read<Value>(
        _ text: String, fileName: String, mayLackSizes: Bool, _ body: (inout DefinitionReader, Node) -> Value?
    ) throws(DefinitionErrors) -> Value {
        do { return try readRoot(text, fileName: fileName, mayLackSizes: mayLackSizes, body) } catch {
            // Nobody sees why a line is refused that looks right.
            let lines = text.utf8.count <= maximumByteCount ? PastedText.lines(of: text) : []
            throw DefinitionErrors(error.problems.map { $0.naming(invisibleCharactersIn: lines) })
        }
    }

    /// The same with the bytes of a file, in UTF-8 or UTF-16, with or without a byte-order mark.
    public static func parse(
        _ data: Data, fileName: String, newID: UUID = UUID(), mayLackSizes: Bool = false
    ) throws(DefinitionErrors) -> VMDefinition {
        let text: String
        do { text = try TextFile.text(of: data) } catch {
            let message = "the file is not valid UTF-8. Save the definition as a YAML file in UTF-8."
            throw DefinitionErrors([DefinitionProblem(fileName: fileName, line: error.line, field: "", message: message)])
        }
        return try parse(text, fileName: fileName, newID: newID, mayLackSizes: mayLackSizes)
    }

    private static func readRoot<Value>(
        _ text: String, fileName: String, mayLackSizes: Bool, _ body: (inout DefinitionReader, Node) -> Value?
    ) throws(DefinitionErrors) -> Value {
        func refusal(_ message: String, line: Int = 1) -> DefinitionErrors {
            DefinitionErrors([DefinitionProblem(fileName: fileName, line: line, field: "", message: message)])
        }
        let size = text.utf8.count
        guard size <= maximumByteCount || size <= maximumByteCountWithRules && byteCountWithoutRules(of: text) <= maximumByteCount else {
            throw refusal("the file has \(size) bytes, but the limit for a definition is \(maximumByteCount).")
        }
        if let line = PastedText.codeFence(in: text) {
            throw refusal("this line is a Markdown code fence, not part of the definition. Remove all such lines.", line: line)
        }
        // Aliases are refused below, where they are met.
        guard !EmbeddedYAML.hasManyAliases(text) else {
            throw refusal(
                """
                the file has more than 24 asterisks that are followed by a letter or digit. YAML treats them as aliases, which are \
                not supported in definitions.
                """)
        }
        var reader = DefinitionReader(fileName: fileName, mayLackSizes: mayLackSizes)
        let value: Value?
        do {
            let parser = try Parser(yaml: text, encoding: .utf8)
            guard let root = try parser.singleRoot(), !DefinitionReader.isEmpty(root) else {
                throw refusal("the file is empty. A definition requires at least name and memory.")
            }
            // Nodes know their anchors only as long as the parser, which owns them, is there.
            value = withExtendedLifetime(parser) { body(&reader, root) }
        } catch let error as YamlError {
            let (line, message) = explanation(of: error)
            throw refusal(message, line: line)
        } catch let error as DefinitionErrors {
            throw error
        } catch {
            throw refusal("the file cannot be read: \(error)")
        }
        guard let value, reader.problems.isEmpty else { throw DefinitionErrors(reader.sortedProblems) }
        return value
    }

    /// Line and sentence for what YAML itself objects to; never with the whole text in it.
    package static func explanation(of error: YamlError) -> (line: Int, message: String) {
        switch error {
        case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _), .composer(_, let problem, let mark, _):
            return (max(1, mark.line), "invalid YAML: \(problem).")
        case .reader(let problem, let offset, _, let yaml):
            let before = yaml.utf8.prefix(max(0, offset ?? 0))
            return (1 + before.count { $0 == UInt8(ascii: "\n") }, "invalid YAML: \(problem).")
        case .duplicatedKeysInMapping(let duplicates, let context):
            let keys = duplicates.prefix(5).map(quoted).joined(separator: ", ")
            return (max(1, context.mark.line), "duplicate field \(keys). Specify each field only once.")
        case .memory: return (1, "cannot read the YAML: out of memory.")
        default: return (1, "invalid YAML.")
        }
    }
}
