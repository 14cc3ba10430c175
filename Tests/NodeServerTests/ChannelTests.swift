import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import NodeServer
import Testing

@Suite("Screens and serial ports over WebSockets", .timeLimit(.minutes(1)))
struct ChannelTests {
    /// The one that was opened last.
    private static func channel(_ server: RunningServer) async throws -> FakeChannel { try #require(await server.node.channels.last) }

    @Test("Bytes go both ways, whatever their number", arguments: MachineChannelKind.allCases)
    func echo(kind: MachineChannelKind) async throws {
        try await RunningServer.with { server in
            let channel = try await server.client.openChannel(kind, of: Samples.web)
            #expect(await server.node.received(["\(kind) of web"]))
            for count in [1, 125, 126, 65_535, 65_536, 700_000] {
                let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 31) }
                async let sent: Void = channel.send(bytes)
                var received: [UInt8] = []
                while received.count < count { received += try await channel.receive() }
                try await sent
                #expect(received == bytes)
            }
            await channel.close()
            #expect(try await Self.channel(server).waitForClose())
        }
    }

    @Test("Nodes and administrators reach them over the cluster network, with the same checks as for calls")
    func mutualTLS() async throws {
        try await TestCertificates.with { certificates in
            try await RunningServer.with(identity: certificates.n1) { server in
                for (identity, node) in [(certificates.n2, Samples.n1), (certificates.administrator, Samples.n1), (certificates.n2, nil)] {
                    let channel = try await server.client(as: identity, to: node).openChannel(.serial, of: Samples.web, isPassedOn: true)
                    try await channel.send([1, 2, 3])
                    #expect(try await channel.receive() == [1, 2, 3])
                    await channel.close()
                }
                #expect(await server.node.received(Array(repeating: "serial of web, passed on", count: 3)))

                for (identity, node) in [(certificates.n2, Samples.n2), (certificates.foreign, Samples.n1)] {
                    let refused = try server.client(as: identity, to: node)
                    let called = await #expect(throws: APIError.self) { try await refused.nodes() }
                    let opened = await #expect(throws: APIError.self) { _ = try await refused.openChannel(.serial, of: Samples.web) }
                    #expect(opened == called)
                }
            }
        }
    }

    @Test("What is refused comes with a status and a reason, before there is a WebSocket")
    func refusals() async throws {
        try await RunningServer.with { server in
            let path = "/v1/machines/web/serial"
            let requests: [(request: String, status: Int, text: String)] = [
                (RawHTTP.get(path), 426, "WebSocket"),
                (RawWebSocket.request(path).replacingOccurrences(of: "version: 13", with: "version: 8"), 426, "version 13"),
                (RawWebSocket.request(path, "origin: https://elsewhere.example\r\n"), 403, "elsewhere.example"),
                (RawWebSocket.request(path, "origin: null\r\n"), 403, "does not match the requested host"),
                (RawWebSocket.request("/v1/machines/-web/serial"), 400, "leading hyphen"),
                (RawWebSocket.request("/v1/machines/web/keyboard"), 404, "does not exist"),
                (RawWebSocket.request(path).replacingOccurrences(of: "GET", with: "POST"), 405, "Use GET"),
            ]
            for (request, status, text) in requests {
                // Ends by itself: nothing could be read behind such a request.
                let reply = try await RawHTTP.exchange(server.socketPath, request)
                #expect(reply.hasPrefix("HTTP/1.1 \(status) ") && reply.contains(text), "\(request)\n\(reply)")
            }
            #expect(await server.node.asked.isEmpty)
            let same = try RawHTTP.Connection(server.socketPath)
            await same.send(RawWebSocket.request(path, "origin: https://console.example\r\n"))
            #expect(await same.read(12) == Array("HTTP/1.1 101".utf8))

            for error in [APIError(.notFound, "There is no x."), APIError(.refused, "It does not run.", node: Samples.n1)] {
                await server.node.fail(with: error)
                await #expect(throws: error) { _ = try await server.client.openChannel(.screen, of: Samples.web) }
            }
        }
    }

    @Test("The code tells why it ended", arguments: [(ChannelEnding.moved, 4001), (.stopped, 1000), (.failed("QEMU ended: ä"), 1011)])
    func endings(ending: ChannelEnding, code: Int) async throws {
        try await RunningServer.with { server in
            let raw = try await RawWebSocket(server.socketPath)
            let channel = try await server.client.openChannel(.serial, of: Samples.web)
            for channel in await server.node.channels { channel.end(ending) }
            let closing = try #require(await raw.closing())
            #expect(closing.code == code && closing.reason == ending.description)
            let thrown = await #expect(throws: ChannelEnding.self) { _ = try await channel.receive() }
            #expect(thrown == ending)
            await channel.close()
        }
    }

    @Test("A long reason is cut between characters")
    func longReason() async throws {
        try await RunningServer.with { server in
            let raw = try await RawWebSocket(server.socketPath)
            try await Self.channel(server).end(.failed(String(repeating: "ä", count: 500)))
            #expect(try #require(await raw.closing()).reason == String(repeating: "ä", count: 61))
        }
    }

    @Test("Frames that break the rules end the connection, and say so")
    func brokenFrames() async throws {
        try await RunningServer.with { server in
            let frames: [(head: UInt8, payload: [UInt8], length: Int?, isMasked: Bool, code: Int)] = [
                (RawWebSocket.binary, [1, 2, 3], 2 << 20, true, 1009),
                (RawWebSocket.binary, [1], Int.max, true, 1009),
                (RawWebSocket.text, Array("hello".utf8), nil, true, 1003),
                (RawWebSocket.binary, [1], nil, false, 1002),
                (0xc2, [1], nil, true, 1002),
                (0x83, [1], nil, true, 1002),
                (RawWebSocket.ping, Array(repeating: 0, count: 200), nil, true, 1002),
            ]
            for frame in frames {
                let raw = try await RawWebSocket(server.socketPath)
                await raw.send(frame.head, frame.payload, length: frame.length, isMasked: frame.isMasked)
                #expect(await raw.closing()?.code == frame.code, "\(frame)")
            }
            #expect(try await server.client.nodes() == Samples.nodeStatuses)
        }
    }

    @Test("Pings are answered, pieces are joined, and a goodbye is returned")
    func goodManners() async throws {
        try await RunningServer.with { server in
            let raw = try await RawWebSocket(server.socketPath)
            await raw.send(RawWebSocket.ping, [7])
            #expect(await raw.receive() == RawWebSocket.Frame(head: RawWebSocket.pong, payload: [7]))
            await raw.send(0x02, [1])
            await raw.send(0x80, [2])
            var echoed: [UInt8] = []
            while echoed.count < 2, let frame = await raw.receive() { echoed += frame.payload }
            #expect(echoed == [1, 2])
            await raw.send(RawWebSocket.close, [0x03, 0xe8])
            #expect(await raw.receive() == RawWebSocket.Frame(head: RawWebSocket.close, payload: [0x03, 0xe8]))
            #expect(await raw.receive() == nil)
            #expect(try await Self.channel(server).waitForClose())
        }
    }

    @Test("A client that stops reading costs little, and is cut off")
    func stalled() async throws {
        var limits = ServerLimits()
        limits.ping = .milliseconds(200)
        try await RunningServer.with(limits: limits) { server in
            await server.node.floodChannels()
            let raw = try await RawWebSocket(server.socketPath)
            #expect(try await Self.channel(server).waitForClose())
            // What the kernel keeps for a socket, and a little of ours.
            #expect(try await Self.channel(server).taken < 4 << 20)
            withExtendedLifetime(raw) {}
        }
    }

    @Test("One who is gone without a word is noticed; one who answers pings stays")
    func silence() async throws {
        var limits = ServerLimits()
        // The server disconnects after three intervals without a response. That must exceed a stall of the host.
        limits.ping = .seconds(1)
        try await RunningServer.with(limits: limits) { server in
            let living = try await server.client.openChannel(.serial, of: Samples.web)
            try await Task.sleep(for: .seconds(4))
            try await living.send([1])
            #expect(try await living.receive() == [1])
            #expect(try await !Self.channel(server).isClosed)
            await living.close()
        }
        limits.ping = .milliseconds(100)
        try await RunningServer.with(limits: limits) { server in
            let silent = try await RawWebSocket(server.socketPath)
            #expect(try await Self.channel(server).waitForClose())
            withExtendedLifetime(silent) {}
        }
    }
}
