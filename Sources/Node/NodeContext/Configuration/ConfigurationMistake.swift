import VMDefinitions
import Yams

/// What is wrong with a node's file, as its administrator reads it: `line 12: apiPort: "seven" is no whole number.`
struct ConfigurationMistake: CustomStringConvertible {
    let description: String

    /// - Parameter error: What decoding the text has thrown.
    init(_ error: any Error, in text: String) {
        if let line = PastedText.codeFence(in: text) {
            description = "line \(line): this line is a Markdown code fence, not part of the configuration. Remove all such lines."
            return
        }
        switch error {
        case DecodingError.typeMismatch(let type, let context):
            description = Self.placed(context.codingPath, in: text) { node in "\(Self.shown(node)) is not a \(Self.noun(type))." }
        case DecodingError.keyNotFound(let key, let context):
            description = Self.placed(context.codingPath + [key], in: text) { _ in "is missing." }
        case DecodingError.valueNotFound(_, let context):
            description = Self.placed(context.codingPath, in: text) { _ in "is empty." }
        case DecodingError.dataCorrupted(let context):
            if let cause = context.underlyingError as? YamlError {
                let (line, message) = VMDefinitionFile.explanation(of: cause)
                let complaint = PastedText.complaint(at: line, in: PastedText.lines(of: text), isSyntaxError: true)
                description = "line \(line): \(message)" + (complaint.map { " \($0)" } ?? "")
            } else {
                description = Self.placed(context.codingPath, in: text) { _ in context.debugDescription }
            }
        default: description = "The file is not a valid node configuration: \(error)"
        }
    }

    /// - Parameter problem: Begins with the name of a field: `apiPort: 0 is no TCP port`.
    init(_ problem: String, in text: String) {
        let field = problem.prefix { $0 != ":" }
        let line = Self.withRoot(of: text) { $0?.mapping?.first { $0.key.string == String(field) }?.key.mark?.line }
        description = (line.map { "line \($0): " } ?? "") + problem + Self.invisibleCharacter(in: text)
    }

    private static func placed(_ path: [any CodingKey], in text: String, _ message: (Node?) -> String) -> String {
        withRoot(of: text) { root in
            var (node, line) = (root, root?.mark?.line)
            var field = ""
            for key in path {
                if let index = key.intValue {
                    field += "[\(index)]"
                    node = node?.sequence.flatMap { $0.indices.contains(index) ? $0[index] : nil }
                    line = node?.mark?.line ?? line
                } else {
                    field += (field.isEmpty ? "" : ".") + key.stringValue
                    let entry = node?.mapping?.first { $0.key.string == key.stringValue }
                    node = entry?.value
                    line = entry?.key.mark?.line ?? line
                }
            }
            return (line.map { "line \($0): " } ?? "") + (field.isEmpty ? "" : "\(field): ") + message(node)
                + invisibleCharacter(in: text)
        }
    }

    /// A no-break space in an indentation or after a colon changes the structure, so the error can be far from its line.
    private static func invisibleCharacter(in text: String) -> String {
        let lines = PastedText.lines(of: text).map { $0.prefix { $0 != "#" } }
        for line in lines.indices.map({ $0 + 1 }) {
            if let complaint = PastedText.complaint(at: line, in: lines, isSyntaxError: false) {
                return " Check line \(line). \(complaint)"
            }
        }
        return ""
    }

    /// Nodes know where they stand only as long as their parser is there.
    private static func withRoot<Value>(of text: String, _ body: (Node?) -> Value) -> Value {
        guard let parser = try? Parser(yaml: text, encoding: .utf8) else { return body(nil) }
        return withExtendedLifetime(parser) { body(try? parser.singleRoot()) }
    }

    private static func shown(_ node: Node?) -> String {
        switch node {
        case .scalar(let scalar): quoted(scalar.string)
        case .mapping: "a mapping"
        case .sequence: "a list"
        case .alias, nil: "the value"
        }
    }

    private static func noun(_ type: Any.Type) -> String {
        switch type {
        case is any BinaryInteger.Type: "whole number"
        case is Bool.Type: "Boolean. Use true or false"
        case is Node.Mapping.Type: "mapping. Write one indented field per line"
        case is Node.Sequence.Type: "list. Write one entry per line, each starting with a hyphen"
        default: "single value"
        }
    }
}
