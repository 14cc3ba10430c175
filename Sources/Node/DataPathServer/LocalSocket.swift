import Foundation
import UnixSockets

/// A descriptor that does not block, and what is still to be written to it.
final class LocalSocket {
    let descriptor: Int32
    private var output: [Piece] = []
    private(set) var hasEnded = false

    private struct Piece {
        var head: [UInt8]
        /// After the head; kept until it is written.
        var memory: DiskMemory?
        var memoryByteCount: Int
        var done = 0
        var byteCount: Int { head.count + memoryByteCount }
    }

    init(_ descriptor: Int32) { self.descriptor = descriptor }
    deinit { close(descriptor) }

    var isWriting: Bool { !output.isEmpty }
    var interest: pollfd { pollfd(fd: descriptor, events: Int16(POLLIN | (isWriting ? POLLOUT : 0)), revents: 0) }

    func end() { hasEnded = true }

    func write(_ head: [UInt8], _ memory: DiskMemory? = nil, byteCount: Int = 0) {
        output.append(Piece(head: head, memory: memory, memoryByteCount: byteCount))
        if output.count == 1 { flush() }
    }

    /// As much as the other side takes.
    func flush() {
        while !hasEnded, let piece = output.first {
            let written = piece.head.withUnsafeBytes { head -> Int in
                var parts: [iovec] = []
                if piece.done < head.count {
                    parts.append(
                        iovec(
                            iov_base: UnsafeMutableRawPointer(mutating: head.baseAddress.map { $0 + piece.done }),
                            iov_len: head.count - piece.done))
                }
                if let memory = piece.memory {
                    let at = max(0, piece.done - head.count)
                    parts.append(iovec(iov_base: memory.bytes.baseAddress.map { $0 + at }, iov_len: piece.memoryByteCount - at))
                }
                return parts.withUnsafeMutableBufferPointer { parts in
                    var message = msghdr()
                    message.msg_iov = parts.baseAddress
                    message.msg_iovlen = parts.count
                    return sendmsg(descriptor, &message, Int32(MSG_NOSIGNAL))
                }
            }
            if written < 0 {
                if errno == EAGAIN || errno == EINTR { return }
                return end()
            }
            output[0].done += written
            if output[0].done >= piece.byteCount { output.removeFirst() }
        }
    }

    /// - Returns: How many bytes came; 0 when there are none now, or no more.
    func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        guard !buffer.isEmpty else { return 0 }
        let count = recv(descriptor, buffer.baseAddress, buffer.count, 0)
        if count > 0 { return count }
        if count == 0 || errno != EAGAIN && errno != EINTR { end() }
        return 0
    }

    /// Listens at a path of the file system.
    ///
    /// - Parameter mode: Says who may connect, besides root.
    static func listen(at path: String, mode: mode_t) throws -> Int32 {
        do { return try UnixSocket.listen(at: path, mode: mode) } catch { throw DataPathServerError("Cannot listen at \(path): \(error).") }
    }

    /// - Returns: Nil when nobody waits any more.
    static func accept(from listener: Int32) -> LocalSocket? {
        let descriptor = Foundation.accept(listener, nil, nil)
        guard descriptor >= 0 else { return nil }
        _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        return LocalSocket(descriptor)
    }

    /// The process at the other end, and whom it ran as when it connected; nil when the process cannot be seen from here.
    var peer: (process: pid_t, user: uid_t)? { UnixSocket.peer(of: descriptor).flatMap { $0.process > 0 ? $0 : nil } }
}

struct DataPathServerError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}
