import Yams

/// The forms of the cloud-init settings that are not single values.
extension DefinitionReader {
    /// One key, a list of them, or the lines of an `authorized_keys` file.
    mutating func keys(_ node: Node, path: String) -> [String] {
        guard case .sequence(let sequence) = node else { return lines(of: node, path: path) }
        refuseAnchor(node, path: path)
        return sequence.flatMap { lines(of: $0, path: path) }
    }

    private mutating func lines(of node: Node, path: String) -> [String] {
        guard let text = scalar(node, path: path) else { return [] }
        // One sentence is enough for a private key, which has many lines.
        if DefinitionRules.holdsPrivateKey(text) { return [text] }
        return text.split(whereSeparator: \.isNewline).map(trimmed).filter { !$0.isEmpty && !$0.hasPrefix("#") }
    }

    mutating func userData(_ node: Node, path: String) -> String? {
        if case .scalar = node { return scalar(node, path: path) }
        note(path, "must be a string. Write \"userData: |\", then indent #cloud-config and its fields below it.", line: line(node))
        return nil
    }

    /// Fields, as in `/etc/netplan`, or a text that holds them.
    mutating func network(_ node: Node, path: String) -> String? {
        guard case .mapping = node else { return scalar(node, path: path) }
        // First, because each alias would be written out.
        if EmbeddedYAML.hasAnchor(node) {
            note(path, EmbeddedYAML.anchorProblem, line: line(node))
            return nil
        }
        return EmbeddedYAML.text(of: node)
    }
}

private func trimmed(_ line: Substring) -> String {
    var line = line
    while let last = line.last, last.isWhitespace { line.removeLast() }
    return String(line.drop(while: \.isWhitespace))
}
