import ClusterModel
import Executors
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

/// The listening socket for other sites. It limits the number of unauthenticated connections.
final class SiteListener: Sendable {
    private static let maxUnauthenticated = 128

    /// The accepted connections.
    let connections = Inbox<SiteConnection>()
    private let socket = Mutex<(any Channel)?>(nil)
    private let identity = Mutex<(fingerprint: String, tls: NIOSSLContext)?>(nil)
    private let unauthenticated = Mutex<[(connection: SiteConnection, source: SiteAddress?)]>([])

    /// The bound port; nil while the socket is closed.
    var port: Int? { socket.withLock { $0?.localAddress?.port } }

    /// Opens the socket unless it is open, and presents the key on new connections.
    ///
    /// - Parameter host: The address to bind; nil for all IPv4 and IPv6 addresses.
    func open(key: SiteKey, host: String? = nil, port: Int = SiteAddress.standardPort) async throws {
        try identity.withLock { if $0?.fingerprint != key.fingerprint { $0 = (key.fingerprint, try key.tlsContext()) } }
        guard socket.withLock({ $0?.isActive != true }) else { return }
        let channel: any Channel
        do { channel = try await bind(host ?? "::", port) } catch  where host == nil {
            // IPv6 can be disabled. Any other error occurs again.
            channel = try await bind("0.0.0.0", port)
        }
        socket.withLock { $0 = channel }
    }

    /// Closes the socket. Accepted connections stay open.
    func close() { socket.withLock { $0.take() }?.close(promise: nil) }

    /// Stops counting a connection as unauthenticated.
    func release(_ connection: SiteConnection) { unauthenticated.withLock { $0.removeAll { $0.connection === connection } } }

    private func bind(_ host: String, _ port: Int) async throws -> any Channel {
        var bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in channel.eventLoop.makeCompletedFuture { try self.accept(channel) } }
        if host == "::" {
            bootstrap = bootstrap.serverChannelOption(ChannelOptions.Types.SocketOption(level: .ipv6, name: .ipv6_v6only), value: 0)
        }
        return try await bootstrap.bind(to: SocketAddress(ipAddress: host, port: port)).get()
    }

    private func accept(_ channel: any Channel) throws {
        guard let tls = identity.withLock({ $0?.tls }) else { throw ChannelError.ioOnClosedChannel }
        let connection = try SiteConnection(channel, tls: tls, isServer: true, peer: "the other site")
        let surplus = unauthenticated.withLock { waiting -> SiteConnection? in
            waiting.append((connection, connection.remoteAddress))
            guard waiting.count > Self.maxUnauthenticated else { return nil }
            // The source with the most connections loses its oldest, so one host cannot lock out the peers.
            let busiest = Dictionary(grouping: waiting.indices) { waiting[$0].source }.values.max { $0.count < $1.count }
            return waiting.remove(at: busiest?.first ?? 0).connection
        }
        surplus?.close()
        connection.whenClosed { self.release(connection) }
        connections.put(connection)
    }
}
