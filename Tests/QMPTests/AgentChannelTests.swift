import Foundation
import TestSupport
import Testing

@testable import QMP

@Suite("Queries share the agent's channel with commands", .timeLimit(.minutes(1)))
struct AgentChannelTests {
    private static let reply = #"{"return": 1}"#

    private func query(_ server: FakeMonitor) async -> [String?] {
        await GuestAgent.query(["a", "b"], at: server.path, within: .seconds(20)).map {
            $0.map { String(decoding: $0, as: UTF8.self).filter { !$0.isNewline } }
        }
    }

    @Test("A command waits for the query in progress, and the remaining queries are not sent")
    func priority() async throws {
        let (received, signal) = AsyncStream<Void>.makeStream()
        let release = DispatchSemaphore(value: 0)
        let server = try FakeMonitor { peer, _ in
            try peer.line(#"{"return": \#(try peer.text().filter(\.isNumber))}"#)
            if try peer.text() == #"{"execute":"a"}"# {
                signal.finish()
                _ = release.wait(timeout: .now() + 30)
            }
            try peer.line(Self.reply)
            peer.untilClosed()
        }
        async let responses = query(server)
        for await _ in received {}
        async let clock = GuestAgent.setClock(at: server.path, within: .seconds(20))
        try await requireEventually(within: 120, every: 5) { AgentChannel(socketPath: server.path).hasWaitingCommand }
        release.signal()
        #expect(await responses == [Self.reply])
        #expect(await clock == .set)
    }

    @Test("No query is sent between a freeze and its thaw")
    func frozen() async throws {
        let server = try FakeMonitor { peer, _ in
            while let request = try? peer.text() {
                try peer.line(request.contains("guest-sync") ? #"{"return": \#(request.filter(\.isNumber))}"# : Self.reply)
            }
        }
        #expect(await GuestAgent.freeze(at: server.path) == nil)
        #expect(await query(server).isEmpty)
        #expect(await GuestAgent.thaw(at: server.path) == .completed(count: 1))
        #expect(await query(server) == [Self.reply, Self.reply])
    }

    @Test("An oversized response ends the queries and frees the channel")
    func oversized() async throws {
        let server = try FakeMonitor { peer, _ in
            try peer.line(#"{"return": \#(try peer.text().filter(\.isNumber))}"#)
            _ = try peer.text()
            try peer.line(String(repeating: "x", count: 300_000))
        }
        #expect(await query(server) == [nil])
        #expect(await GuestAgent.answers(at: server.path, within: .seconds(20)))
    }
}
