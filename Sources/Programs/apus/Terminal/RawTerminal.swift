import Foundation

/// The terminal on standard input, handed over: every key is passed on as it is pressed, Ctrl-C too, and nothing is echoed or changed.
enum RawTerminal {
    /// As it was. The handler of signals reads it; it is written only while that one is not in place.
    nonisolated(unsafe) private static var usual = termios()
    /// What ends programs from outside. From the keys of the terminal none of them comes meanwhile.
    private static let signals = [SIGTERM, SIGHUP, SIGINT, SIGQUIT]

    /// Carries out work with it. Afterwards the terminal is as it was, also when a signal ends the program.
    ///
    /// - Throws: What the work throws, and ``CommandFailure`` when the terminal does not obey.
    static func during<Value>(_ work: () async throws -> Value) async throws -> Value {
        guard tcgetattr(STDIN_FILENO, &usual) == 0 else { throw refusal }
        var raw = usual
        cfmakeraw(&raw)
        // Before the change, so that there is no moment at which a signal would leave it behind.
        for number in signals { signal(number, restoreAndEnd) }
        defer {
            restore()
            for number in signals { signal(number, SIG_DFL) }
        }
        guard tcsetattr(STDIN_FILENO, TCSADRAIN, &raw) == 0 else { throw refusal }
        return try await work()
    }

    private static var refusal: CommandFailure {
        CommandFailure(message: "Cannot switch the terminal to raw mode: \(String(cString: strerror(errno))).")
    }

    private static func restore() {
        var settings = usual
        tcsetattr(STDIN_FILENO, TCSANOW, &settings)
    }

    /// Calls only what signal-safety(7) allows.
    private static let restoreAndEnd: @convention(c) (CInt) -> Void = { number in
        restore()
        signal(number, SIG_DFL)
        // Comes when this returns: whoever waits for the program sees what ended it.
        raise(number)
    }
}
