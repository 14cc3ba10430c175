import Glibc

/// What `connect` and `bind` need to know of a socket in the file system, and who is at its other end (unix(7)).
public enum UnixSocket {
    /// The error of a system call.
    public struct Failure: Error, CustomStringConvertible {
        /// The value of `errno`.
        public let code: Int32
        public var description: String { String(cString: strerror(code)) }
    }

    /// Connects a stream socket that child processes do not inherit. The caller owns the descriptor.
    ///
    /// - Parameter timeoutSeconds: Limits `connect` and each later `send` and `recv` of a blocking socket; 0 for no limit.
    public static func open(_ path: String, isBlocking: Bool = true, timeoutSeconds: Int = 0) throws(Failure) -> Int32 {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | (isBlocking ? 0 : SOCK_NONBLOCK.rawValue)), 0)
        guard descriptor >= 0 else { throw Failure(code: errno) }
        var limit = timeval(tv_sec: timeoutSeconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        if connect(descriptor, to: path) { return descriptor }
        let failure = Failure(code: errno)
        close(descriptor)
        throw failure
    }

    /// Listens at `path` without blocking, and replaces an old socket there. The caller owns the descriptor.
    ///
    /// - Parameters:
    ///   - path: The path of the socket.
    ///   - mode: The permissions, which decide who may connect besides root.
    ///   - owner: The owner of the socket; nil for the current user.
    public static func listen(at path: String, mode: mode_t, owner: uid_t? = nil) throws(Failure) -> Int32 {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard descriptor >= 0 else { throw Failure(code: errno) }
        // No client can connect before `listen`, so the permissions are in place in time.
        guard unlink(path) == 0 || errno == ENOENT, bind(descriptor, to: path), chmod(path, mode) == 0,
            owner.map({ chown(path, $0, gid_t.max) == 0 }) ?? true, Glibc.listen(descriptor, 128) == 0
        else {
            let failure = Failure(code: errno)
            close(descriptor)
            throw failure
        }
        return descriptor
    }

    /// - Returns: false when it failed; `errno` says why. A path has at most 107 bytes (ENAMETOOLONG).
    public static func connect(_ descriptor: Int32, to path: String) -> Bool {
        withAddress(of: path) { Glibc.connect(descriptor, $0, $1) }
    }

    /// - Returns: false when it failed, as with ``connect(_:to:)``.
    public static func bind(_ descriptor: Int32, to path: String) -> Bool {
        withAddress(of: path) { Glibc.bind(descriptor, $0, $1) }
    }

    /// The process at the other end of a connection, and whom it ran as when it connected or began to listen.
    public static func peer(of descriptor: Int32) -> (process: pid_t, user: uid_t)? {
        // struct ucred: process, user, group. The header hides it.
        var credentials: [Int32] = [0, 0, 0]
        var length = socklen_t(12)
        guard getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &credentials, &length) == 0 else { return nil }
        return (credentials[0], uid_t(bitPattern: credentials[1]))
    }

    private static func withAddress(of path: String, _ use: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Bool {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        guard !bytes.isEmpty, !bytes.contains(0), bytes.count < MemoryLayout.size(ofValue: address.sun_path) else {
            errno = ENAMETOOLONG
            return false
        }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { use($0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0 }
        }
    }
}
