import Foundation

/// A command that QEMU has received except for its closing brace. See ``QMPClient/stage(_:)``.
struct StagedCommand {
    /// Makes QEMU run the command.
    static let completion = Data("}\n".utf8)
    /// Makes QEMU reject the command, because a request must not have other members (qapi/qmp-dispatch.c).
    static let withdrawal = Data(#","withdrawn":true"#.utf8) + completion

    let id: String
    private let line: Data

    init(line: Data, id: String) { (self.line, self.id) = (line, id) }

    /// The bytes that are sent in advance.
    var prefix: Data { line.dropLast(Self.completion.count) }

    /// Whether a line differs from this command only in its ID.
    func matches(_ other: Data, id otherID: String) -> Bool {
        // The ID is followed by its closing quote.
        let end = 1 + Self.completion.count
        return line.dropLast(id.utf8.count + end) == other.dropLast(otherID.utf8.count + end)
    }
}
