import Foundation
import UnixSockets

/// A descriptor that does not block, and what is still to be written to it.
final class LocalSocket {
    let descriptor: Int32
    private var output: [Piece] = []
    private(set) var hasEnded = false
    /// The events that ``EventPoller`` has registered.
    var registeredEvents: Int16?
    /// The socket buffer is full, so the output waits for POLLOUT.
    private var isBlocked = false
    private var vectors: [iovec] = []

    private struct Piece {
        let memory: DiskMemory
        var unsent: Range<Int>
    }

    /// A larger batch saves little, and keeps the client from sending its next requests.
    private static let batchPieceCount = 16
    private static let largeByteCount = 64 << 10

    init(_ descriptor: Int32) { self.descriptor = descriptor }
    deinit { close(descriptor) }

    var isWriting: Bool { !output.isEmpty }
    var interest: pollfd { pollfd(fd: descriptor, events: Int16(POLLIN | (isWriting ? POLLOUT : 0)), revents: 0) }

    /// Sends the queued output as far as the socket accepts it, and ends the connection.
    func end() {
        flush()
        hasEnded = true
    }

    /// Logs why the connection ends, and ends it.
    func disconnect(_ reason: String) {
        log("disconnected a client: \(reason)")
        end()
    }

    /// Queues a message. The event loop calls ``sendBatch()`` before it waits.
    func write(_ head: [UInt8], _ memory: DiskMemory? = nil, byteCount: Int = 0) {
        output.append(Piece(memory: DiskMemory(head), unsent: 0..<head.count))
        if let memory { output.append(Piece(memory: memory, unsent: 0..<byteCount)) }
        if output.count >= Self.batchPieceCount || head.count + byteCount >= Self.largeByteCount { sendBatch() }
    }

    /// Sends the queued messages, unless the socket is known to be full.
    func sendBatch() { if isWriting, !isBlocked { flush() } }

    /// As much as the other side takes.
    func flush() {
        isBlocked = false
        while !hasEnded, isWriting {
            vectors.removeAll(keepingCapacity: true)
            for piece in output.prefix(4 * Self.batchPieceCount) {
                vectors.append(
                    iovec(iov_base: piece.memory.bytes.baseAddress?.advanced(by: piece.unsent.lowerBound), iov_len: piece.unsent.count))
            }
            var written = vectors.withUnsafeMutableBufferPointer { vectors in
                var message = msghdr()
                message.msg_iov = vectors.baseAddress
                message.msg_iovlen = vectors.count
                return sendmsg(descriptor, &message, Int32(MSG_NOSIGNAL))
            }
            guard written >= 0 else {
                if errno == EAGAIN || errno == EINTR { isBlocked = true } else { hasEnded = true }
                return
            }
            var complete = 0
            while complete < output.count, written >= output[complete].unsent.count {
                written -= output[complete].unsent.count
                complete += 1
            }
            output.removeFirst(complete)
            if written > 0 { output[0].unsent.removeFirst(written) }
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
