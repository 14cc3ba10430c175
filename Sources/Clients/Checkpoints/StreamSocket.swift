import Glibc
import UnixSockets

/// A connected Unix stream socket whose calls block. One thread may read while another writes.
public final class StreamSocket: Sendable {
    private let descriptor: Int32

    /// Takes ownership of a connected descriptor.
    public init(descriptor: Int32) { self.descriptor = descriptor }

    /// Connects to a path. Reads and writes have no timeout yet.
    public convenience init(connectingTo path: String) throws(CheckpointError) {
        let descriptor: Int32
        do { descriptor = try UnixSocket.open(path, timeoutSeconds: 5) } catch {
            throw .io(operation: "connecting to \(path)", reason: error.description)
        }
        self.init(descriptor: descriptor)
        setTimeout(nil)
    }

    deinit { close(descriptor) }

    /// Limits how long a read or write waits without progress. nil removes the limit.
    public func setTimeout(_ timeout: Duration?) {
        let microseconds = timeout.map { max(Int($0 / .microseconds(1)), 1) } ?? 0
        var limit = timeval(tv_sec: microseconds / 1_000_000, tv_usec: microseconds % 1_000_000)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    /// Ends the connection, and wakes the threads that wait for it.
    public func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    /// Returns whether a read would not block, after waiting up to `timeout`.
    public func isReadable(within timeout: Duration) -> Bool {
        var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        var result: Int32
        repeat { result = poll(&waiting, 1, Int32(timeout / .milliseconds(1))) } while result < 0 && errno == EINTR
        return result > 0
    }

    /// Reads at least one byte into a buffer that is not empty, and returns the count.
    public func readSome(into buffer: UnsafeMutableRawBufferPointer) throws(CheckpointError) -> Int {
        try transfer { recv(descriptor, buffer.baseAddress, buffer.count, 0) }
    }

    /// Fills the buffer.
    public func read(into buffer: UnsafeMutableRawBufferPointer) throws(CheckpointError) {
        var done = 0
        while done < buffer.count { done += try readSome(into: UnsafeMutableRawBufferPointer(rebasing: buffer[done...])) }
    }

    /// Reads exactly `count` bytes.
    public func read(count: Int) throws(CheckpointError) -> [UInt8] {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 8)
        defer { buffer.deallocate() }
        try read(into: buffer)
        return [UInt8](buffer)
    }

    /// Writes all bytes.
    public func write(_ bytes: SharedBytes) throws(CheckpointError) {
        defer { withExtendedLifetime(bytes) {} }
        var done = 0
        while done < bytes.count {
            done += try transfer { Glibc.send(descriptor, bytes.start + done, bytes.count - done, Int32(MSG_NOSIGNAL)) }
        }
    }

    /// Writes all bytes.
    public func write(_ bytes: [UInt8]) throws(CheckpointError) {
        var done = 0
        while done < bytes.count {
            done += try transfer {
                bytes[done...].withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            }
        }
    }

    private func transfer(_ call: () -> Int) throws(CheckpointError) -> Int {
        while true {
            let count = call()
            if count > 0 { return count }
            switch count == 0 ? EPIPE : errno {
            case EINTR: continue
            case EAGAIN: throw .timedOut
            case EPIPE, ECONNRESET: throw .closed
            default: throw .system("a transfer on a socket")
            }
        }
    }
}

/// A Unix socket on which only its owner and root can connect.
public final class StreamListener: Sendable {
    private let descriptor: Int32

    /// Listens at a path, and replaces an old socket there.
    public init(path: String) throws(CheckpointError) {
        let descriptor: Int32
        do { descriptor = try UnixSocket.listen(at: path, mode: 0o600) } catch {
            throw .io(operation: "listening at \(path)", reason: error.description)
        }
        _ = fcntl(descriptor, F_SETFL, 0)
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Waits for a client. It fails after ``shutDown()``.
    public func accept() throws(CheckpointError) -> StreamSocket {
        while true {
            let client = Glibc.accept(descriptor, nil, nil)
            if client >= 0 { return StreamSocket(descriptor: client) }
            guard errno == EINTR || errno == ECONNABORTED else { throw .system("accepting a connection") }
        }
    }

    /// Rejects further clients, and wakes a thread that waits for one.
    public func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }
}
