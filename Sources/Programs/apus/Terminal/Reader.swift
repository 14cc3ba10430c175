import Executors
import Foundation

/// Whoever reads standard output.
enum Reader {
    /// Whether he has gone, as `head` does when it has what it wants: nothing that is written will be read any more.
    static var isGone: Bool {
        // Asks for nothing: POLLERR (a pipe) and POLLHUP (a connection) are always told (poll(2)).
        var wait = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&wait, 1, 0) > 0 && wait.revents & Int16(POLLERR | POLLHUP) != 0
    }

    /// Carries out work that waits for news to print. A program that waits does not write, so nothing else would tell it that its reader has
    /// gone; the command then ends as ``leave()`` says. What it followed goes on.
    static func whilePresent<Value>(_ work: () async throws -> Value) async rethrows -> Value {
        let watch = Task { if await gone() { leave() } }
        defer { watch.cancel() }
        return try await work()
    }

    /// - Returns: Whether he has gone; no when the task was cancelled before.
    static func gone() async -> Bool { await poll(within: nil, every: .milliseconds(200)) { isGone } }

    /// Ends the command as the kernel ends every program that writes to a pipe without a reader: by SIGPIPE, without a word. Shells show 141.
    static func leave() -> Never {
        signal(SIGPIPE, SIG_DFL)
        raise(SIGPIPE)
        // Only where the signal is blocked.
        exit(128 + SIGPIPE)
    }
}
