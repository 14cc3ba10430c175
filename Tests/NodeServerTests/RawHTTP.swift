import Executors
import Foundation
import TestSupport
import UnixSockets

/// Bytes to a Unix socket and back, without any care for HTTP. Nothing waits longer than a few seconds.
enum RawHTTP {
    static func post(_ path: String, _ body: String, type: String = "application/json") -> String {
        "POST \(path) HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-type: \(type)\r\n"
            + "content-length: \(body.utf8.count)\r\n\r\n\(body)"
    }
    static func get(_ path: String) -> String { "GET \(path) HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n" }

    /// Everything that comes back until the server closes or `seconds` pass.
    static func exchange(_ socketPath: String, _ bytes: String, seconds: Int = 5, halfClose: Bool = false) async throws -> String {
        let connection = try Connection(socketPath, seconds: seconds)
        await connection.send(bytes)
        if halfClose { connection.endSending() }
        return await connection.readAll()
    }

    /// Its calls block on threads of their own. On the threads that run tasks, they would stop the server too.
    final class Connection: Sendable {
        private let descriptor: CInt
        init(_ socketPath: String, seconds: Int = 5) throws {
            descriptor = socket(AF_UNIX, CInt(SOCK_STREAM.rawValue), 0)
            var timeout = timeval(tv_sec: seconds, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
            guard UnixSocket.connect(descriptor, to: socketPath) else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
        }
        deinit { close(descriptor) }

        /// - Returns: false when the server no longer takes bytes.
        @discardableResult func send(_ text: String) async -> Bool { await send(Array(text.utf8)) }
        @discardableResult func send(_ bytes: [UInt8]) async -> Bool {
            await onOwnThread("raw-http") { sendAll(bytes, to: self.descriptor) }
        }

        func endSending() { shutdown(descriptor, CInt(SHUT_WR)) }

        private func readSome() -> String? {
            var buffer = [UInt8](repeating: 0, count: 65_536)
            let count = recv(descriptor, &buffer, buffer.count, 0)
            return count > 0 ? String(decoding: buffer[..<count], as: UTF8.self) : nil
        }
        /// So many bytes; fewer when the server closes or falls silent.
        func read(_ count: Int) async -> [UInt8] { await onOwnThread("raw-http") { receiveAll(count, from: self.descriptor) } }
        /// Everything until the server closes or falls silent, or until `mark` has come.
        func readAll(until mark: String? = nil) async -> String {
            await onOwnThread("raw-http") {
                var text = ""
                while let more = self.readSome() {
                    text += more
                    if let mark, text.contains(mark) { break }
                }
                return text
            }
        }
    }
}
