import Glibc
import NIOCore
import UnixSockets

/// Opens the client's end of QEMU's monitor socket.
///
/// The socket is made here and not by SwiftNIO because SwiftNIO does not set `SOCK_CLOEXEC` (socket(2)): a QEMU started later
/// would inherit the connection, and its monitor would stay occupied after this process is gone.
enum MonitorSocket {
    /// Why a connection could not be made.
    enum Failure: Error {
        /// The socket is not there yet, nobody listens on it yet, or its queue is full: worth another try.
        case notYet(errno: CInt)
        case final(errno: CInt)
    }

    /// Connects without blocking: a Unix socket connects at once or not at all (unix(7), connect(2)).
    ///
    /// - Returns: A connected, non-blocking file descriptor that the caller owns.
    static func open(_ path: String) throws(Failure) -> CInt {
        do { return try UnixSocket.open(path, isBlocking: false) } catch {
            throw [ENOENT, ECONNREFUSED, EAGAIN, EINTR].contains(error.code) ? .notYet(errno: error.code) : .final(errno: error.code)
        }
    }
}

extension Duration {
    /// This duration, at least zero and at most a year, so that arithmetic on it cannot overflow.
    var boundedForWaiting: Duration { min(max(self, .zero), .seconds(366 * 86_400)) }

    /// As SwiftNIO counts time; bounded like ``boundedForWaiting``.
    var timeAmount: TimeAmount {
        let (seconds, attoseconds) = boundedForWaiting.components
        return .nanoseconds(seconds * 1_000_000_000 + attoseconds / 1_000_000_000)
    }
}
