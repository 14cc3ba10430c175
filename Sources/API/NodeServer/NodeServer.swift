import ClusterAPI
import Executors
import Foundation
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NodeIdentity
import ServiceLifecycle
import Synchronization

/// Offers a node's operations over HTTP: on a Unix socket to root, and on the cluster network over mutual TLS.
///
/// ``run()`` returns after a graceful shutdown or cancellation; it throws when a listener cannot be opened. The Unix socket appears
/// at its path only once it answers.
public struct NodeServer: Service {
    /// Where nodes and administrators reach this node.
    public struct ClusterListener: Sendable {
        /// IP address on the cluster network.
        public var address: String
        /// Addresses on other networks, which nodes use while the cluster network is down.
        public var fallbackAddresses: [String] = []
        /// 0 lets the system choose; ``NodeServer/Listening/port`` tells which.
        public var port: Int
        /// What it shows there.
        public var identity: ListenerIdentity
        /// Folder with `ca-cert.pem`, `node-cert.pem` and `node-key.pem`, to be shown when the server starts; nil: ``identity`` is set.
        private var folder: String?

        public init(address: String, port: Int, identity folder: String) {
            self.init(address: address, port: port, identity: ListenerIdentity())
            self.folder = folder
        }

        /// - Parameter identity: Something must have been given to it to show before the server runs.
        public init(address: String, fallbackAddresses: [String] = [], port: Int, identity: ListenerIdentity) {
            self.fallbackAddresses = fallbackAddresses
            self.address = address
            self.port = port
            self.identity = identity
        }

        func load() throws(NodeServerError) { if let folder { try identity.showMember(folder: folder) } }
    }

    /// Reported once every listener answers.
    public struct Listening: Sendable {
        /// TCP port on the cluster network; nil without a ``ClusterListener``.
        public var port: Int?
    }

    let node: RouteTable
    let socketPath: String
    let cluster: ClusterListener?
    let version: String
    let limits: ServerLimits
    let logger: Logger
    let refusal: @Sendable (Holder) -> APIError?
    let onListening: @Sendable (Listening) async -> Void
    let jobs: JobRegistry

    /// - Parameters:
    ///   - routes: The handlers of the node.
    ///   - socketPath: Of the Unix socket, at most 107 bytes (unix(7)). What a dead server left there is replaced.
    ///   - cluster: nil offers the socket only.
    ///   - version: Of Apus, for `/openapi.json`.
    ///   - jobs: The registry of the node. The jobs of requests end with this server.
    ///   - refusal: Why the holder of a certificate of the cluster may call nothing all the same; asked at every request.
    public init(
        routes: RouteTable, socketPath: String, cluster: ClusterListener?,
        version: String, limits: ServerLimits = ServerLimits(), logger: Logger, jobs: JobRegistry = JobRegistry(),
        refusal: @escaping @Sendable (Holder) -> APIError? = { _ in nil },
        onListening: @escaping @Sendable (Listening) async -> Void = { _ in }
    ) {
        node = routes
        self.socketPath = socketPath
        self.cluster = cluster
        self.version = version
        self.limits = limits
        self.logger = logger
        self.refusal = refusal
        self.onListening = onListening
        self.jobs = jobs
    }

    /// - Throws: ``NodeServerError`` when the socket, the address or the identity cannot be used.
    public func run() async throws {
        let socket = try ServerSocket(path: socketPath)
        defer { socket.remove() }
        try cluster?.load()
        let opened = Opened(expecting: cluster == nil ? 1 : 2, report: onListening)

        try await race {
            try await withThrowingTaskGroup(of: Void.self) { listeners in
                listeners.addTask { try await serveLocally(at: socket, opened) }
                if let cluster {
                    listeners.addTask { try await serve(cluster, opened) }
                    for address in Set(cluster.fallbackAddresses).subtracting([cluster.address]) {
                        listeners.addTask { await serve(cluster, fallback: address) }
                    }
                }
                // One that fails takes the other with it: half a node service would be mistaken for a whole one.
                for try await _ in listeners {}
            }
            // Requests whose clients follow a task get the same time to finish as open requests.
            for job in jobs.running(.request) where !job.isForwarded { await job.wait() }
        } against: { () -> Void? in
            // Requests under way may finish, but not hold up the node service for ever. Cancelled when the listeners have ended.
            if (try? await gracefulShutdown()) != nil { await pause(for: limits.shutdown) }
            return ()
        }
        await jobs.stop(.request)
    }

    private func serveLocally(at socket: ServerSocket, _ opened: Opened) async throws {
        try await serve(
            on: .unixDomainSocket(path: socket.bindPath), called: socketPath, roster: nil,
            server: .init { responder in ConnectionGuard(http(responder)) }, opened
        ) { () throws(NodeServerError) in try socket.publish() }
    }

    private func serve(_ listener: ClusterListener, _ opened: Opened) async throws {
        do { try await HostAddress.wait(for: listener.address, logger) } catch is CancellationError { return }
        try await serve(listener, on: listener.address, opened)
    }

    /// The node works without this listener, so a failure is only logged.
    private func serve(_ listener: ClusterListener, fallback address: String) async {
        do {
            try await HostAddress.awaitPresence(of: address)
            try await serve(listener, on: address, Opened(expecting: 1) { _ in })
        } catch is CancellationError {
        } catch {
            logger.warning("cannot listen on the fallback address of the API", metadata: ["address": "\(address)", "error": "\(error)"])
        }
    }

    private func serve(_ listener: ClusterListener, on address: String, _ opened: Opened) async throws {
        let roster = ConnectionRoster(places: limits.connections)
        try await serve(
            on: .hostname(address, port: listener.port), called: "\(address):\(listener.port)", roster: roster,
            server: .init { responder in
                ConnectionGuard(
                    ChangingTLSChannel(
                        base: http(responder), identity: listener.identity, roster: roster, handshakeLimit: limits.handshake))
            }, opened)
    }

    private func http(_ responder: @escaping HTTPChannelHandler.Responder) -> HTTP1Channel {
        HTTP1Channel(responder: responder, configuration: .init(idleTimeout: TimeAmount(limits.idle)))
    }

    /// - Parameter roster: nil where only root can connect.
    private func serve(
        on address: BindAddress, called place: String, roster: ConnectionRoster?, server: HTTPServerBuilder, _ opened: Opened,
        publish: @escaping @Sendable () throws(NodeServerError) -> Void = {}
    ) async throws {
        let failure = Mutex<NodeServerError?>(nil)
        let routes = Routes(
            node: node, version: version, limits: limits, callers: CallerRegister(identity: cluster?.identity, refusal: refusal),
            roster: roster, jobs: jobs)
        let listener = HTTPListener(
            router: routes.router(), server: server, address: address, connectionLimit: roster == nil ? limits.connections : nil,
            logger: logger)
        do {
            try await listener.run { channel in
                do throws(NodeServerError) {
                    try publish()
                    await opened.add(port: channel.localAddress?.port)
                } catch {
                    // Hummingbird's callback cannot throw: close the listener, which ends the run, and say why below.
                    failure.withLock { $0 = error }
                    channel.close(promise: nil)
                }
            }
        } catch is CancellationError {
            return
        } catch let error as IOError {
            throw NodeServerError.cannotListen(on: place, reason: String(describing: error))
        } catch let error as ServiceGroupError {
            throw failure.withLock { $0 } ?? NodeServerError.cannotListen(on: place, reason: String(describing: error))
        }
    }
}

/// What the server puts up with. The defaults suit a node service; tests shorten them.
public struct ServerLimits: Sendable {
    /// A connection without a request is closed after this time. Longer than clients keep theirs, so that they are the ones to close.
    public var idle: Duration = .seconds(180)
    /// A request's body must have arrived after this time.
    public var body: Duration = .seconds(20)
    /// An empty line is sent to followers after this time without news.
    public var heartbeat: Duration = .seconds(2)
    /// Whoever has a WebSocket open is asked this often whether he is there, and cut off when he was silent for three times as long.
    public var ping: Duration = .seconds(15)
    /// Requests that still run this long after the server was told to stop are cancelled.
    public var shutdown: Duration = .seconds(5)
    /// Who connects over the network must have finished the TLS handshake after this time.
    public var handshake: Duration = .seconds(10)
    /// Whoever follows something is asked this often whether he still may. What a node knows of its users is in its memory.
    public var admission: Duration = .seconds(1)
    /// Open connections to each listener of those who have not said who they are; nodes and people who signed in have places of their own.
    public var connections = 512
    public init() {}
}

/// Why the node's API cannot be offered.
public enum NodeServerError: Error, Hashable, CustomStringConvertible {
    case cannotListen(on: String, reason: String)
    case alreadyRunning(socket: String)
    case notASocket(path: String)
    case pathTooLong(String)
    case unusableIdentity(folder: String, reason: String)
    case unusableCertificate(path: String, reason: String)

    public var description: String {
        switch self {
        case .cannotListen(let address, let reason):
            "The API cannot listen on \(address): \(reason). Check that the address belongs to this node and that the port is not in use."
        case .alreadyRunning(let socket):
            "Another node service is already running on \(socket). Stop it first, or use a different runtime directory."
        case .notASocket(let path): "\(path) exists and is not a socket. Move or remove it."
        case .pathTooLong(let path): "The socket path \(path) is too long: the limit is 90 bytes. Choose a shorter runtime directory."
        case .unusableIdentity(let folder, let reason):
            "The certificates in \(folder) cannot be used: \(reason). The required files are ca-cert.pem, node-cert.pem and node-key.pem."
        case .unusableCertificate(let path, let reason):
            """
            The certificate \(path) or its key cannot be used: \(reason). Both must be PEM files, and the key must match the \
            certificate.
            """
        }
    }
}

/// Counts listeners that have opened.
private actor Opened {
    private var missing: Int
    private var port: Int?
    private let report: @Sendable (NodeServer.Listening) async -> Void
    init(expecting count: Int, report: @escaping @Sendable (NodeServer.Listening) async -> Void) {
        missing = count
        self.report = report
    }
    func add(port: Int?) async {
        missing -= 1
        self.port = self.port ?? port
        if missing == 0 { await report(NodeServer.Listening(port: self.port)) }
    }
}
