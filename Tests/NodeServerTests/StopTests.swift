import ClusterAPI
import ClusterModel
import NodeClient
import NodeServer
import ServiceLifecycle
import TestSupport
import Testing

/// A node service that is told to stop by a signal does so at once, whoever is connected to it.
@Suite("A clean stop", .serialized, .timeLimit(.minutes(1)))
struct StopTests {
    enum Holder: String, CaseIterable, Sendable {
        /// Nobody is connected.
        case nobody
        /// A client that asked something and keeps its connection for later.
        case idle
        /// A client that follows something.
        case follower
        /// Somebody at a machine's serial port.
        case viewer
        /// A connection on which nothing was ever said.
        case silent
    }

    @Test("Open connections do not hold it up", arguments: Holder.allCases, [true, false])
    func stops(holder: Holder, isTLS: Bool) async throws {
        try await TestCertificates.with { certificates in
            let folder = try TemporaryPath.directory("api", in: "/tmp")
            let (listening, report) = AsyncStream.makeStream(of: NodeServer.Listening.self)
            let node = FakeNode()
            // These timeouts exceed the time limit of the test, so the server must close the connections itself.
            var limits = ServerLimits()
            limits.shutdown = .seconds(600)
            limits.idle = .seconds(600)
            limits.ping = .seconds(600)
            let server = NodeServer(
                routes: node.routes, socketPath: folder.path + "/apusd.sock",
                cluster: .init(address: "127.0.0.1", port: 0, identity: certificates.n1), version: "0.0.0-test",
                limits: limits, logger: RunningServer.logger, onListening: { report.yield($0) })
            let group = ServiceGroup(
                configuration: .init(services: [.init(service: server)], gracefulShutdownSignals: [], logger: RunningServer.logger))
            let running = Task { try await group.run() }
            var iterator = listening.makeAsyncIterator()
            let port = try #require(await iterator.next()?.port)
            let client =
                isTLS
                ? try NodeClient(
                    address: "127.0.0.1", port: port, node: Samples.n1, identity: certificates.n2, connectTimeout: .seconds(15))
                : NodeClient(socketPath: folder.path + "/apusd.sock")
            var followed: AsyncThrowingStream<MigrationStatus, any Error>?
            var channel: (any MachineChannel)?
            var raw: RawHTTP.Connection?
            switch holder {
            case .nobody: break
            case .idle: _ = try await client.nodes()
            case .follower: followed = try await client.followMigration(Samples.id)
            case .viewer: channel = try await client.openChannel(.serial, of: Samples.web)
            case .silent: raw = isTLS ? nil : try RawHTTP.Connection(folder.path + "/apusd.sock")
            }
            await group.triggerGracefulShutdown()
            try await withTaskCancellationHandler {
                try await running.value
            } onCancel: {
                running.cancel()
            }
            if let channel {
                let ending = await #expect(throws: ChannelEnding.self) { _ = try await channel.receive() }
                #expect(ending == .failed("The node service is stopping."))
            }
            withExtendedLifetime((followed, raw)) {}
            await client.close()
        }
    }
}
