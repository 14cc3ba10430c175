import COpenSSL
import Glibc

/// With what a relay proves its node, and whom it takes for the other end.
// Sendable because nothing of it changes once it is made; OpenSSL counts who uses it.
final class TLSContext: @unchecked Sendable {
    private let context: OpaquePointer
    private let protocolName: UnsafeMutableBufferPointer<UInt8>
    private let peer: String
    private let version: UInt8

    /// Reads the certificate and the key that a node has for memory streams.
    ///
    /// - Parameters:
    ///   - peer: The one node that may be at the other end.
    ///   - migration: Both ends name it, so that no stream arrives at a port that another migration had before.
    ///   - version: The protocol version that a receiver announces.
    init(identityFolder: String, isSender: Bool, peer: String, migration: String, version: UInt8) throws(RelayError) {
        guard let context = SSL_CTX_new(isSender ? TLS_client_method() : TLS_server_method()) else { throw .tls(Self.lastProblem()) }
        let name = Array("apus-memory/1 \(migration)".utf8)
        protocolName = .allocate(capacity: name.count + 1)
        _ = protocolName.initialize(from: [UInt8(name.count)] + name)
        (self.context, self.peer, self.version) = (context, peer, version)
        let part = identityFolder + (isSender ? "/client" : "/server")
        guard copenssl_only_tls13(context) == 1,
            SSL_CTX_use_certificate_chain_file(context, part + "-cert.pem") == 1,
            SSL_CTX_use_PrivateKey_file(context, part + "-key.pem", SSL_FILETYPE_PEM) == 1,
            SSL_CTX_load_verify_locations(context, identityFolder + "/ca-cert.pem", nil) == 1
        else { throw .identity(folder: identityFolder, Self.lastProblem()) }
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)
        copenssl_allow_moving_buffer(context)
        // They would be the only bytes that a sender gets, and nobody resumes a session.
        SSL_CTX_set_num_tickets(context, 0)
        if isSender {
            SSL_CTX_set_alpn_protos(context, protocolName.baseAddress, UInt32(protocolName.count))
        } else {
            copenssl_expect_protocol(context, protocolName.baseAddress)
        }
    }

    deinit {
        SSL_CTX_free(context)
        protocolName.deallocate()
    }

    /// Shakes hands over a connected socket, which belongs to the session from here on.
    func session(over socket: Int32, isSender: Bool, within limit: Duration) throws(RelayError) -> TLSSession {
        guard let handle = SSL_new(context) else {
            close(socket)
            throw .tls(Self.lastProblem())
        }
        let session = TLSSession(handle, with: peer, socket)
        guard SSL_set1_host(handle, peer) == 1, copenssl_use_socket(handle, socket, 256 << 10) == 1 else { throw .tls(Self.lastProblem()) }
        let end = ContinuousClock.now + limit
        while true {
            ERR_clear_error()
            let result = isSender ? SSL_connect(handle) : SSL_accept(handle)
            if result == 1 { break }
            switch SSL_get_error(handle, result) {
            case SSL_ERROR_WANT_READ: try session.wait(for: POLLIN, until: end)
            case SSL_ERROR_WANT_WRITE: try session.wait(for: POLLOUT, until: end)
            default: throw .refused(peer: peer, session.problem)
            }
        }
        var name: UnsafePointer<UInt8>?
        var length: UInt32 = 0
        SSL_get0_alpn_selected(handle, &name, &length)
        guard length > 0 else { throw .refused(peer: peer, "the peer did not send a migration ID") }
        // A client is done before its certificate was looked at (RFC 8446, section 2), so it waits for a word of the server.
        if isSender { session.peerVersion = try session.hear(until: end) } else { try session.say(version, until: end) }
        return session
    }

    static func lastProblem() -> String {
        let code = ERR_peek_last_error()
        guard code != 0 else { return errno == 0 ? "the connection was closed" : String(cString: strerror(errno)) }
        return ERR_reason_error_string(code).map { String(cString: $0) } ?? "OpenSSL error \(code)"
    }
}

/// One TLS connection over a socket that does not block; both end with it.
// Sendable because one thread has it at a time: whoever opens it hands it on.
final class TLSSession: @unchecked Sendable {
    private let session: OpaquePointer
    private let peer: String
    let socket: Int32
    /// The protocol version of the receiver; 0 at the receiver.
    fileprivate(set) var peerVersion: UInt8 = 0
    /// How many bytes of the current ``write(_:)`` are encrypted, and wait in the write buffer.
    private var bufferedByteCount = 0

    fileprivate init(_ session: OpaquePointer, with peer: String, _ socket: Int32) {
        (self.session, self.peer, self.socket) = (session, peer, socket)
    }

    deinit {
        SSL_free(session)
        close(socket)
    }

    fileprivate var problem: String {
        let verdict = SSL_get_verify_result(session)
        guard verdict == Int(X509_V_OK) else { return String(cString: X509_verify_cert_error_string(verdict)) }
        return TLSContext.lastProblem()
    }

    fileprivate func wait(for events: Int32, until end: ContinuousClock.Instant) throws(RelayError) {
        guard isReady(socket, for: events, until: end) else { throw .silence }
    }

    /// Takes what has come, several records at a time: QEMU reads less often then.
    func read(into room: UnsafeMutableRawBufferPointer) -> Progress {
        var count = 0
        ERR_clear_error()
        while count < room.count {
            let result = SSL_read(session, room.baseAddress.map { $0 + count }, Int32(room.count - count))
            if result > 0 {
                count += Int(result)
                continue
            }
            if count > 0 { break }
            return progress(result)
        }
        return .moved(count)
    }

    /// Encrypts the bytes and sends all their records with one system call. After ``Progress/blocked``, call it with the same bytes.
    func write(_ bytes: UnsafeRawBufferPointer) -> Progress {
        ERR_clear_error()
        if bufferedByteCount == 0 {
            let result = SSL_write(session, bytes.baseAddress, Int32(bytes.count))
            guard result > 0 else { return progress(result) }
            bufferedByteCount = Int(result)
        }
        guard copenssl_flush(session) == 1 else { return errno == EAGAIN || errno == EINTR ? .blocked : .ended(problem) }
        defer { bufferedByteCount = 0 }
        return .moved(bufferedByteCount)
    }

    private func progress(_ result: Int32) -> Progress {
        switch SSL_get_error(session, result) {
        case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: .blocked
        case SSL_ERROR_ZERO_RETURN: .ended(nil)
        default: .ended(problem)
        }
    }

    /// Tells the other relay that it is its turn, or a number.
    func say(_ word: UInt8 = 1, until end: ContinuousClock.Instant) throws(RelayError) {
        var word = word
        try exchange(POLLOUT, until: end) { withUnsafeBytes(of: &word) { write($0) } }
    }

    /// Waits for the other relay's word.
    @discardableResult
    func hear(until end: ContinuousClock.Instant) throws(RelayError) -> UInt8 {
        var word: UInt8 = 0
        try exchange(POLLIN, until: end) { withUnsafeMutableBytes(of: &word) { read(into: $0) } }
        return word
    }

    private func exchange(_ events: Int32, until end: ContinuousClock.Instant, _ attempt: () -> Progress) throws(RelayError) {
        while true {
            switch attempt() {
            case .moved: return
            case .blocked: try wait(for: events, until: end)
            case .ended(let problem): throw .refused(peer: peer, problem ?? "the peer closed the connection")
            }
        }
    }

    /// Says that nothing more comes, and waits until the other end has read it all: a socket that is closed with something unread in it takes
    /// back what was sent before (tcp(7), RST).
    func finish(within limit: Duration) {
        SSL_shutdown(session)
        shutdown(socket, Int32(SHUT_WR))
        let end = ContinuousClock.now + limit
        var rest = [UInt8](repeating: 0, count: 1 << 16)
        while isReady(socket, for: POLLIN, until: end), recv(socket, &rest, rest.count, Int32(MSG_DONTWAIT)) > 0 {}
    }
}
