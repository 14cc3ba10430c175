import AsyncHTTPClient
import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NIOCore
import NIOFoundationEssentialsCompat
import NIOHTTP1
import NIOSSL

/// The connections to one node, and the translation of what goes wrong on them.
final class NodeLink: Sendable {
    /// Longest reply that is read. A cluster of hundreds of machines needs some hundred kilobytes.
    private static let maxReplyBytes = 64 << 20
    /// Connections that are kept for later calls.
    private static let mostKept = 64

    let http: HTTPClient
    let peer: PeerName
    let dialer: WebSocketDialer
    private let base: String
    /// Proves who asks, where no certificate does.
    private let token: String?
    /// Receives the requests of ``NodeClient/init(caller:)``.
    let caller: (any EndpointCaller)?

    init(socketPath: String, caller: (any EndpointCaller)? = nil) {
        self.caller = caller
        // Taking a connection on a socket is the kernel's work; the time is for a host too busy to schedule us.
        let connectTimeout = Duration.seconds(5)
        http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: Self.configuration(connectTimeout: connectTimeout))
        dialer = WebSocketDialer(place: .socket(socketPath), connectTimeout: connectTimeout)
        peer = .socket(socketPath)
        let host = socketPath.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? socketPath
        base = "http+unix://\(host)"
        token = nil
    }

    init(address: String, port: Int, node: NodeName?, identity: String, connectTimeout: Duration) throws(APIError) {
        var configuration = Self.configuration(connectTimeout: connectTimeout)
        let (tls, life) = try Self.clientTLS(identity: identity)
        configuration.tlsConfiguration = tls
        // One connection more than calls under way, so that the calls of a switchover never wait for a handshake.
        configuration.connectionPool.preWarmedHTTP1ConnectionCount = 1
        configuration.http1_1ConnectionDebugInitializer = { channel in Keepalive.set(on: channel) }
        if let node {
            // The URL bears the node's name, which TLS then demands of the certificate; the override says where it lives.
            configuration.dnsOverride = [node.rawValue: address]
            configuration.http1_1ConnectionDebugInitializer = { channel in
                Keepalive.set(on: channel).flatMap { PeerCheck.require(node, of: channel) }
            }
        }
        http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        dialer = WebSocketDialer(
            place: .network(
                address: address, port: port,
                WebSocketDialer.TLS(configuration: tls, name: node?.rawValue ?? Self.name(address)) { channel in
                    node.map { PeerCheck.require($0, of: channel) } ?? channel.eventLoop.makeSucceededVoidFuture()
                }), connectTimeout: connectTimeout)
        peer = .node(node, address: address, port: port, life: life)
        let host = node?.rawValue ?? (address.contains(":") ? "[\(address)]" : address)
        base = "https://\(host):\(port)"
        token = TokenFolder.token(in: identity)
        caller = nil
    }

    /// To a node that belongs to no cluster. TLS checks that it holds the key of the certificate that it shows; that this is the
    /// certificate which is meant is checked before anything is sent.
    init(address: String, port: Int, node: NodeName, fingerprint: [UInt8], connectTimeout: Duration) {
        var configuration = Self.configuration(connectTimeout: connectTimeout)
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.minimumTLSVersion = .tlsv13
        tls.certificateVerification = .none
        configuration.tlsConfiguration = tls
        configuration.http1_1ConnectionDebugInitializer = { channel in PinnedCheck.require(fingerprint, of: channel) }
        http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        dialer = WebSocketDialer(
            place: .network(
                address: address, port: port,
                WebSocketDialer.TLS(configuration: tls, name: nil) { PinnedCheck.require(fingerprint, of: $0) }),
            connectTimeout: connectTimeout)
        peer = .node(node, address: address, port: port, life: nil)
        base = "https://\(address.contains(":") ? "[\(address)]" : address):\(port)"
        token = nil
        caller = nil
    }

    deinit {
        // A client that is let go without `close()`: the pool is kept alive by its own shutdown, nothing waits for it.
        http.shutdown().whenComplete { _ in }
    }

    func close() async {
        // Fails only when it was closed before, which is what was asked for.
        try? await http.shutdown().get()
    }

    /// - Parameter deadline: For the whole reply; nil takes the endpoint's.
    func call<Reply: Decodable & Sendable>(
        _ endpoint: EndpointDescription, _ parameters: [String], body: Data?, deadline: Duration?, revision: Revision? = nil
    ) async throws(APIError) -> Reply {
        try decode(await send(endpoint, parameters, body: body, deadline: deadline, revision: revision), of: endpoint)
    }

    struct Response: Sendable {
        var status: Int
        var body: ByteBuffer
        /// The task of a request that has already finished.
        var taskID: UUID?
    }

    /// Returns a successful response, and throws any other.
    ///
    /// - Parameter onDisconnect: Called if the connection closes before the response, so that the node might have received the request.
    func send(
        _ endpoint: EndpointDescription, _ parameters: [String], body: Data? = nil, headers: [String: String] = [:],
        deadline: Duration? = nil, revision: Revision? = nil, onDisconnect: () -> Void = {}
    ) async throws(APIError) -> Response {
        var request = request(endpoint, parameters, body: body, revision: revision)
        for (name, value) in headers { request.headers.replaceOrAdd(name: name, value: value) }
        let deadline = deadline ?? endpoint.deadline
        let response = try await translating(deadline) { [request] in
            do { return try await self.exchange(request, isRepeatable: endpoint.isRepeatable, deadline) } catch {
                if Self.isClosedConnection(error) || error as? NIOSSLError == .uncleanShutdown { onDisconnect() }
                throw error
            }
        }
        guard response.status < 300 else { throw error(response.status, response.body) }
        return response
    }

    func decode<Reply: Decodable>(_ response: Response, of endpoint: EndpointDescription) throws(APIError) -> Reply {
        let bytes = response.body
        if let none = NoContent() as? Reply { return none }
        if endpoint.replyForm == .text, let page = MetricsPage(text: String(buffer: bytes)) as? Reply { return page }
        do {
            return try APICoding.decoder.decode(Reply.self, from: bytes)
        } catch {
            throw APIError(.failed, "\(peer) sent an unexpected response to \(endpoint). Check that both sides run the same Apus version.")
        }
    }

    /// Opens a stream of JSON lines.
    func follow<Value: Decodable & Sendable>(
        _ endpoint: Endpoint<NoContent, Value>, _ parameter: String, deadline: Duration?
    ) async throws(APIError) -> AsyncThrowingStream<Value, any Error> {
        let request = request(endpoint.description, [parameter], body: nil)
        let deadline = deadline ?? endpoint.description.deadline
        let response = try await translating(deadline) {
            try await Self.execute(request, isRepeatable: endpoint.description.isRepeatable, with: self.http, within: deadline)
        }
        guard response.status.code < 300 else {
            let bytes = try await translating(deadline) { try await response.body.collect(upTo: Self.maxReplyBytes) }
            throw error(Int(response.status.code), bytes)
        }
        return LineReader(peer: peer).values(in: response.body)
    }

    private func request(
        _ endpoint: EndpointDescription, _ parameters: [String], body: Data?, revision: Revision? = nil
    ) -> HTTPClientRequest {
        var request = HTTPClientRequest(url: base + endpoint.path(parameters))
        request.method = .init(rawValue: endpoint.method.rawValue)
        // An error is JSON in any case.
        let types: [EndpointDescription.ReplyForm: String] = [.lines: "application/x-ndjson", .text: "text/plain, application/json"]
        request.headers.add(name: "accept", value: types[endpoint.replyForm] ?? "application/json")
        request.headers.add(contentsOf: introduction)
        if let revision, endpoint.acceptsRevision { request.headers.add(name: Revision.header, value: revision.description) }
        if let body {
            let isBinary = endpoint.request == BinaryContent.self
            request.headers.add(name: "content-type", value: isBinary ? BinaryContent.contentType : "application/json")
            request.body = .bytes(ByteBuffer(data: body))
        }
        return request
    }

    /// Who asks, as far as the connection does not say it.
    var introduction: HTTPHeaders {
        var headers = HTTPHeaders()
        if let token { headers.add(name: "authorization", value: "Bearer \(token)") }
        // Nodes pass on for whom they ask; nobody else is believed.
        for (name, value) in Self.headers(for: Requester.name) { headers.add(name: name, value: value) }
        if let names = Requester.consent.headerValue { headers.add(name: Requester.lossHeader, value: names) }
        return headers
    }

    /// The header that names a user, if HTTP can represent the name.
    static func headers(for requester: String?) -> [String: String] {
        guard let requester, requester.utf8.allSatisfy({ (0x20..<0x7f).contains($0) }) else { return [:] }
        return [Requester.header: requester]
    }

    private func exchange(
        _ request: HTTPClientRequest, isRepeatable: Bool, _ deadline: Duration
    ) async throws -> Response {
        // AsyncHTTPClient's deadline ends with the head of the reply; this one covers all of it.
        try await withTimeout(deadline, else: HTTPClientError.deadlineExceeded) { [http] in
            let response = try await Self.execute(request, isRepeatable: isRepeatable, with: http, within: deadline)
            return Response(
                status: Int(response.status.code), body: try await response.body.collect(upTo: Self.maxReplyBytes),
                taskID: response.headers.first(name: TaskReport.idHeader).flatMap { UUID(uuidString: $0) })
        }
    }

    /// A kept connection may be closed by the node just when we use it; and when a node was off and is back, each one from before ends
    /// with the first use (RFC 9293, 3.5.3: what is not known is answered with a reset). So whatever may be repeated is, until a new
    /// connection was tried.
    private static func execute(
        _ request: HTTPClientRequest, isRepeatable: Bool, with http: HTTPClient, within deadline: Duration
    ) async throws -> HTTPClientResponse {
        let end = ContinuousClock.now + deadline
        var kept = mostKept
        while true {
            let left = max(.milliseconds(1), end - .now)
            do { return try await http.execute(request, timeout: TimeAmount(left)) } catch {
                guard isRepeatable, kept > 0, end > .now, isClosedConnection(error) else { throw error }
                kept -= 1
            }
        }
    }

    /// The node's end was closed before or while the request was written. A connection that cannot be made at all fails otherwise.
    private static func isClosedConnection(_ error: any Error) -> Bool {
        if let error = error as? IOError { return [ECONNRESET, EPIPE].contains(error.errnoCode) }
        return error as? HTTPClientError == .remoteConnectionClosed || error as? ChannelError == .ioOnClosedChannel
    }

    /// The name that a certificate must bear; nil for an IP address, which TLS compares with the one that was dialled.
    private static func name(_ address: String) -> String? {
        // An address needs no look-up, so this fails for names.
        (try? SocketAddress(ipAddress: address, port: 0)) == nil ? address : nil
    }

    func error(_ status: Int, _ bytes: ByteBuffer) -> APIError {
        if let error = try? APICoding.decoder.decode(APIError.self, from: bytes) { return error }
        return APIError(
            .failed, "\(peer) responded with HTTP status \(status) and no error message. Check that it is an Apus node service.")
    }

    func translating<Value: Sendable>(
        _ deadline: Duration, _ operation: () async throws -> Value
    ) async throws(APIError) -> Value {
        do { return try await operation() } catch { throw peer.apiError(for: error, deadline: deadline) }
    }

    private static func configuration(connectTimeout: Duration) -> HTTPClient.Configuration {
        var configuration = HTTPClient.Configuration()
        configuration.timeout.connect = TimeAmount(connectTimeout)
        // Whoever wants another attempt makes another call; a refused connection is an answer.
        configuration.connectionPool.retryConnectionEstablishment = false
        // A call that finds all connections busy waits no longer than for a new one; so let there be enough.
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = mostKept
        configuration.connectionPool.idleTimeout = .seconds(120)
        configuration.redirectConfiguration = .disallow
        configuration.httpVersion = .http1Only
        return configuration
    }

    /// The certificates of a node, or of an administrator where the folder is one.
    private static func clientTLS(identity: String) throws(APIError) -> (TLSConfiguration, CertificateLife) {
        if TokenFolder.token(in: identity) != nil { return try TokenFolder.clientTLS(identity) }
        do {
            let holder = FileManager.default.fileExists(atPath: identity + "/node-cert.pem") ? "node" : "admin"
            var configuration = TLSConfiguration.makeClientConfiguration()
            configuration.minimumTLSVersion = .tlsv13
            configuration.certificateVerification = .fullVerification
            let roots = try NIOSSLCertificate.fromPEMFile(identity + "/ca-cert.pem")
            let chain = try NIOSSLCertificate.fromPEMFile(identity + "/\(holder)-cert.pem")
            configuration.trustRoots = .certificates(roots)
            configuration.certificateChain = chain.map { .certificate($0) }
            configuration.privateKey = .privateKey(try NIOSSLPrivateKey(file: identity + "/\(holder)-key.pem", format: .pem))
            // Behind the first are authorities from before, which may end without harm.
            return (configuration, CertificateLife(Array(roots.prefix(1) + chain.prefix(1)), folder: identity))
        } catch {
            let why = FileManager.default.fileExists(atPath: identity) ? "\(error)" : "the directory does not exist"
            throw APIError(
                .failed,
                """
                Cannot read the certificates in \(identity): \(why). The directory must contain ca-cert.pem and one of the \
                following: node-cert.pem and node-key.pem, admin-cert.pem and admin-key.pem, or the token that \
                `apus user token USER LABEL --directory DIRECTORY` \
                writes.
                """)
        }
    }
}
