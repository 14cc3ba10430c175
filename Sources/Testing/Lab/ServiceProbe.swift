import Executors
import Foundation
import UnixSockets

/// Asks a node service whether it is there.
enum ServiceProbe {
    /// Whether an HTTP server answers on a Unix socket. Takes at most a second or two.
    static func answers(socket path: String) async -> Bool {
        await runBlocking(within: nil) { ask(path) } ?? false
    }

    private static func ask(_ path: String) -> Bool {
        guard let descriptor = try? UnixSocket.open(path, timeoutSeconds: 1) else { return false }
        defer { close(descriptor) }
        let question = Array("HEAD / HTTP/1.1\r\nHost: lab\r\nConnection: close\r\n\r\n".utf8)
        guard send(descriptor, question, question.count, Int32(MSG_NOSIGNAL)) == question.count else { return false }
        var answer = [UInt8](repeating: 0, count: 5)
        // Any status will do: it is the service that answers.
        return recv(descriptor, &answer, answer.count, Int32(MSG_WAITALL)) == 5 && answer == Array("HTTP/".utf8)
    }
}
