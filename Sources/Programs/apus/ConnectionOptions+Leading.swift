extension ConnectionOptions {
    /// Moves the connection options that precede the command behind it, as in `apus --node n1 vm list`.
    ///
    /// The parser knows these options only as options of a subcommand. They go in front of its other options, so those take precedence.
    static func movedBehindCommand(in arguments: [String]) -> [String] {
        let optionsWithValue = ["--node", "--identity", "--socket"]
        var rest = arguments[...]
        while let word = rest.first {
            if optionsWithValue.contains(word) {
                rest = rest.dropFirst(2)
            } else if word == "--json" || optionsWithValue.contains(where: { word.hasPrefix($0 + "=") }) {
                rest = rest.dropFirst()
            } else {
                break
            }
        }
        let command = rest.prefix { !$0.hasPrefix("-") }
        return Array(command) + arguments[..<rest.startIndex] + rest[command.endIndex...]
    }
}
