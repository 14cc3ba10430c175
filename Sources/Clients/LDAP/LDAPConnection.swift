import ClusterModel
import Executors
import Synchronization

/// A TLS connection to one directory server. Use it from one task at a time.
///
/// Every request blocks a thread of its own. The timeouts of libldap do not cover a TLS handshake, so this type owns the socket and
/// shuts it down at the deadline, which ends any call.
final class LDAPConnection: Sendable {
    /// The deadline for connecting, and for each request.
    static let timeout = Duration.seconds(5)
    /// The highest number of entries in a result.
    private static let sizeLimit: Int32 = 2_000

    private let handle = Mutex(LDAPHandle())
    private let socket = InterruptibleSocket()

    /// Connects, and verifies the server's certificate and host name.
    ///
    /// - Parameter caCertificates: In PEM format; nil for the CAs of the host.
    init(to server: DirectoryServer, caCertificates: String?) async throws(LDAPError) {
        try await perform { [socket] handle throws(LDAPError) in
            try handle.open(server, descriptor: try socket.connect(to: server))
            try handle.startTLS(server, caCertificates: caCertificates)
        }
    }

    /// Authenticates with a simple bind.
    ///
    /// - Returns: Whether the server accepted the password.
    func bind(as dn: String, password: Secret) async throws(LDAPError) -> String? {
        // Without a name or a password the bind is anonymous, and succeeds (RFC 4513, section 5.1). Some servers stop at a NUL.
        guard !dn.isEmpty, !password.exposed.isEmpty, !password.exposed.utf8.contains(0) else { return "the password is empty or invalid" }
        return try await perform { handle throws(LDAPError) in try handle.bind(as: dn, password: password) }
    }

    /// Returns the complete result of a search. It ignores references to other servers.
    func search(_ search: LDAPSearch) async throws(LDAPError) -> [LDAPEntry] {
        try await perform { handle throws(LDAPError) in try handle.search(search, limit: Self.sizeLimit) }
    }

    private func perform<Value: Sendable>(
        _ call: @escaping @Sendable (inout LDAPHandle) throws(LDAPError) -> Value
    ) async throws(LDAPError) -> Value {
        let result = await runBlocking(within: Self.timeout) { [self] () -> Result<Value, LDAPError> in
            handle.withLock { handle in Result { () throws(LDAPError) in try call(&handle) } }
        }
        guard let result else {
            socket.interrupt()
            throw .timedOut
        }
        return try result.get()
    }
}
