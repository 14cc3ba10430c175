/// How a command shows progress on standard error.
enum ProgressOutput {
    /// With `--json`, only notices are printed.
    case quiet
    /// The last line is rewritten in place.
    case terminal
    /// Complete lines, for a file or a pipe.
    case log

    init(isQuiet: Bool = false) { self = isQuiet ? .quiet : Console.isWatched ? .terminal : .log }

    /// Prints a line that stays.
    func print(_ text: String) {
        switch self {
        case .quiet: Console.complain(text)
        case .terminal: Console.progress("\r\u{1B}[K\(text)\n")
        case .log: Console.progress(text + "\n")
        }
    }

    /// Replaces the status line of a terminal. An empty text clears it.
    func setStatus(_ text: String) {
        if self == .terminal { Console.progress("\r" + text.prefix(Console.width - 1) + "\u{1B}[K") }
    }
}
