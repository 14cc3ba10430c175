import ClusterModel
import Foundation
import Synchronization

/// A TCP socket whose blocking calls another thread can end.
final class InterruptibleSocket: Sendable {
    private let state = Mutex<(descriptor: Int32?, isInterrupted: Bool)>((nil, false))

    deinit { if let descriptor = state.withLock(\.descriptor) { close(descriptor) } }

    func interrupt() {
        state.withLock { state in
            state.isInterrupted = true
            if let descriptor = state.descriptor { shutdown(descriptor, Int32(SHUT_RDWR)) }
        }
    }

    /// Tries each address of the server.
    ///
    /// - Returns: A second descriptor of the socket, which the caller must close.
    func connect(to server: DirectoryServer) throws(LDAPError) -> Int32 {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(server.host, String(server.port), &hints, &list)
        guard code == 0, let first = list?.pointee else { throw .cannotConnect(String(cString: gai_strerror(code))) }
        defer { freeaddrinfo(list) }
        var failure = ETIMEDOUT
        for address in sequence(first: first, next: { $0.ai_next?.pointee }) {
            let descriptor = Glibc.socket(address.ai_family, address.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
            guard descriptor >= 0 else {
                failure = errno
                continue
            }
            guard adopt(descriptor) else { throw .timedOut }
            // Limits connect(2), so that an unreachable address leaves time for the next one.
            var limit = timeval(tv_sec: address.ai_next == nil ? 0 : 2, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            let copy = Glibc.connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 ? fcntl(descriptor, F_DUPFD_CLOEXEC, 0) : -1
            if copy >= 0 {
                var isOn: Int32 = 1
                setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, socklen_t(MemoryLayout<Int32>.size))
                return copy
            }
            failure = errno == EINPROGRESS ? ETIMEDOUT : errno
        }
        throw .cannotConnect(String(cString: strerror(failure)))
    }

    /// Replaces the descriptor. Returns false after an interruption.
    private func adopt(_ descriptor: Int32) -> Bool {
        state.withLock { state in
            if let previous = state.descriptor { close(previous) }
            state.descriptor = descriptor
            return !state.isInterrupted
        }
    }
}
