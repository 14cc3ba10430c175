import ClusterAPI
import ClusterModel
import Executors
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import ServiceLifecycle

/// Serves the pages of the web console, and the node's API for users who signed in there.
///
/// It has a port of its own, and an end of its own: a port that is taken, or pages that are missing, keep nothing else from running.
public struct ConsoleServer: Service {
    public struct Listener: Sendable {
        /// IP address; nil for every address of the host.
        public var address: String?
        /// 0 lets the system choose.
        public var port: Int
        /// The folder of the pages.
        public var files: String
        /// What the browser is shown.
        public var identity: ListenerIdentity
        /// What ``identity`` shows, if it is that.
        public var own: OwnCertificate?
        /// The configured URLs of the nodes' consoles, which a page may probe.
        public var consoleURLs: [String]
        public init(
            address: String?, port: Int, files: String, identity: ListenerIdentity, own: OwnCertificate? = nil, consoleURLs: [String] = []
        ) {
            self.consoleURLs = consoleURLs
            self.address = address
            self.port = port
            self.files = files
            self.identity = identity
            self.own = own
        }
    }

    private let node: NodeName
    private let listener: Listener
    private let routes: Routes
    private let roster: ConnectionRoster
    private let limits: ServerLimits
    private let logger: Logger
    private let onListening: @Sendable (Int) async -> Void
    private static let pauseBeforeRetry = Duration.seconds(10)

    /// - Parameters:
    ///   - authority: Knows the users.
    ///   - key: 32 random bytes that this node keeps: sessions outlast a restart as long as they stay the same.
    ///   - endedSessions: The file that keeps those that were ended before their time; nil forgets them with the process.
    ///   - jobs: The registry of the node.
    ///   - onListening: Told the port, each time that it is opened.
    public init(
        node: NodeName, routes: RouteTable, authority: any SignInAuthority, key: [UInt8],
        endedSessions: String? = nil, listener: Listener, version: String, limits: ServerLimits = ServerLimits(), logger: Logger,
        jobs: JobRegistry = JobRegistry(),
        onListening: @escaping @Sendable (Int) async -> Void = { _ in }
    ) {
        self.node = node
        self.listener = listener
        self.limits = limits
        self.logger = logger
        self.onListening = onListening
        roster = ConnectionRoster(places: limits.connections)
        let sessions = ConsoleSessions(
            node: node, authority: authority, seal: SessionSeal(key: key), ended: EndedSessions(path: endedSessions, logger))
        self.routes = Routes(
            node: routes, version: version, limits: limits, callers: sessions,
            roster: roster, sessions: sessions, jobs: jobs)
    }

    /// Until cancelled, or the service is to stop.
    public func run() async throws {
        await cancelWhenGracefulShutdown {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await serveForever() }
                group.addTask { await listener.own?.keepShown(on: listener.identity, logger) }
                await group.waitForAll()
            }
        }
    }

    private func serveForever() async {
        var problem = ""
        for await _ in ticks(every: Self.pauseBeforeRetry, startsNow: true) {
            do { try await serve() } catch is CancellationError { return } catch {
                // Once: another program may have the port for good.
                if problem != "\(error)" {
                    problem = "\(error)"
                    logger.error(
                        "cannot start the web console, retrying",
                        metadata: [
                            "port": "\(listener.port)", "reason": "\(error)",
                            "cure": "to use a different port, set console: port: in node.yaml",
                        ])
                }
            }
        }
    }

    private func serve() async throws {
        // "::" takes IPv4 as well (ipv6(7)), where the host has IPv6 at all.
        let address = listener.address ?? (HostAddress.isPresent("::1") ? "::" : "0.0.0.0")
        let router = routes.router(pages: WebPages(folder: listener.files, port: listener.port, consoleURLs: listener.consoleURLs))
        let (limits, identity, roster) = (limits, listener.identity, roster)
        let http = HTTPListener(
            router: router,
            server: .init { responder in
                ChangingTLSChannel(
                    base: NegotiatedHTTPChannel(responder: responder, idle: limits.idle), identity: identity, roster: roster,
                    handshakeLimit: limits.handshake, demandsCertificate: false)
            },
            address: .hostname(address, port: listener.port), logger: logger)
        try await http.run { channel in
            guard let port = channel.localAddress?.port else { return }
            logger.notice("web console started", metadata: ["port": "\(port)"])
            await onListening(port)
        }
    }
}
