import Glibc
import UnixSockets

/// What became of an attempt to read or write.
enum Progress {
    case moved(Int)
    /// Nothing can be moved now.
    case blocked
    /// The other end is gone, and why if it said so or was lost.
    case ended(String?)
}

/// Waits until a socket can be read or written, or has ended.
///
/// - Returns: false when the time is over first.
func isReady(_ socket: Int32, for events: Int32, until end: ContinuousClock.Instant) -> Bool {
    while true {
        let left = end - ContinuousClock.now
        guard left > .zero else { return false }
        var waiting = pollfd(fd: socket, events: Int16(events), revents: 0)
        // A millisecond more: what is left may be less than one.
        if poll(&waiting, 1, Int32(clamping: left.components.seconds * 1_000 + left.components.attoseconds / 1_000_000_000_000_000 + 1)) > 0
        {
            return true
        }
    }
}

func setNonBlocking(_ socket: Int32) { _ = fcntl(socket, F_SETFL, fcntl(socket, F_GETFL) | O_NONBLOCK) }

/// - Returns: A socket that does not block, or nil when nobody connected in time.
func accept(on listener: Int32, until end: ContinuousClock.Instant) throws(RelayError) -> Int32? {
    while isReady(listener, for: POLLIN, until: end) {
        let socket = Glibc.accept(listener, nil, nil)
        if socket >= 0 {
            setNonBlocking(socket)
            return socket
        }
        // Whoever it was has gone away again (accept(2)).
        guard [EINTR, EAGAIN, ECONNABORTED].contains(errno) else { throw .system("accepting a connection", errno) }
    }
    return nil
}

/// - Parameter address: An IP address, not a name.
func connect(to address: String, port: UInt16, until end: ContinuousClock.Instant) throws(RelayError) -> Int32 {
    var hints = addrinfo()
    hints.ai_flags = AI_NUMERICHOST
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var found: UnsafeMutablePointer<addrinfo>?
    guard getaddrinfo(address, "\(port)", &hints, &found) == 0, let peer = found?.pointee else { throw .noAddress(address) }
    defer { freeaddrinfo(found) }
    let socket = socket(peer.ai_family, peer.ai_socktype | Int32(SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
    guard socket >= 0 else { throw .system("opening a socket", errno) }
    var problem: Int32 = 0
    if connect(socket, peer.ai_addr, peer.ai_addrlen) != 0 {
        problem = errno
        if problem == EINPROGRESS {
            var length = socklen_t(MemoryLayout<Int32>.size)
            problem = isReady(socket, for: POLLOUT, until: end) ? 0 : ETIMEDOUT
            if problem == 0 { getsockopt(socket, SOL_SOCKET, SO_ERROR, &problem, &length) }
        }
    }
    guard problem == 0 else {
        close(socket)
        throw .system("connecting to \(address)", problem)
    }
    return socket
}

/// Connects to a Unix socket.
func connect(to path: String) throws(RelayError) -> Int32 {
    let socket: Int32
    do { socket = try UnixSocket.open(path) } catch { throw .system("connecting to \(path)", error.code) }
    setNonBlocking(socket)
    return socket
}
