import Foundation
import TestSupport
import Testing
import UnixSockets

@testable import MemoryRelay

@Suite("Memory between two relays", .timeLimit(.minutes(1)))
struct MemoryRelayTests {
    /// Expects that two bytes and then the end of the stream arrive, and closes both sockets.
    private static func transfer(from source: Int32, through stand: RelayStand) throws {
        sendAll([6, 7], to: source)
        let destination = try #require(try stand.arrival())
        #expect(receiveAll(2, from: destination) == [6, 7])
        close(source)
        #expect(receiveAll(1, from: destination).isEmpty)
        close(destination)
    }

    @Test("What one QEMU writes the other one reads, both ways, and the end comes last", arguments: [1, 2, 5])
    func bothWays(connections: Int) throws {
        let stand = try RelayStand()
        let receiver = try stand.receive()
        let (sender, source) = try stand.send(connections: connections)
        let memory = SampleData.random(9 << 20, seed: 1)
        let answer = SampleData.random(1 << 20, seed: 2)
        Thread.detachNewThread {
            var sent = 0
            // As a QEMU does: many small pieces, and large ones.
            for size in [1, 40, 17_000, 300_000, 3] {
                sendAll(memory[sent..<sent + size], to: source)
                sent += size
            }
            sendAll(memory[sent...], to: source)
        }
        let destination = try #require(try stand.arrival())
        // Nobody reads the answer yet, and the memory arrives all the same.
        Thread.detachNewThread { sendAll(answer[...], to: destination) }
        #expect(receiveAll(memory.count, from: destination) == memory)
        #expect(receiveAll(answer.count, from: source) == answer)
        close(destination)
        #expect(receiveAll(1, from: source).isEmpty)
        close(source)
        let sent = try #require(sender.result()).get()
        let received = try #require(receiver.result()).get()
        #expect(sent.sent == UInt64(memory.count) && sent.received == UInt64(answer.count) && sent.problem == nil, "\(sent)")
        #expect(received.sent == sent.received && received.received == sent.sent && received.problem == nil, "\(received)")
    }

    @Test("One node has a certificate of the cluster's new authority, the other one of the old: memory flows") func renewedAuthority()
        throws
    {
        let stand = try RelayStand()
        let receiver = try stand.receive()
        let (sender, source) = try stand.send(of: "renewed")
        try Self.transfer(from: source, through: stand)
        #expect(try sender.result()?.get().problem == nil && receiver.result()?.get().problem == nil)
    }

    @Test("A sender that starts first confirms its destination when the receiver has accepted it, and then outlives the node service")
    func earlySender() throws {
        let stand = try RelayStand()
        let (sender, service, path) = try stand.sendOnRequest()
        for part in ["127.0.0.1 ", "\(stand.port)\n"] { sendAll(part.utf8, to: service) }
        #expect(!isReady(service, for: POLLIN, until: .now + .milliseconds(50)))
        let receiver = try stand.receive()
        #expect(receiveAll(1, from: service) == [1])
        close(service)
        let source = try UnixSocket.open(path)
        try Self.transfer(from: source, through: stand)
        #expect(try #require(sender.result()).get().problem == nil)
        #expect(try #require(receiver.result()).get().problem == nil)
    }

    @Test(
        "A sender keeps the limit of the node service, compresses unless the receiver is older, and reports its totals",
        arguments: [(1, nil), (3, nil), (1, 1)] as [(Int, UInt8?)])
    func compression(connections: Int, receiverVersion: UInt8?) throws {
        let stand = try RelayStand()
        let receiver = try stand.receive(version: receiverVersion)
        let (sender, service, path) = try stand.sendOnRequest(.memory(allowsCompression: true), connections: connections)
        defer { close(service) }
        sendAll("127.0.0.1 \(stand.port)\n".utf8, to: service)
        try #require(receiveAll(1, from: service) == [1])
        sendAll([UInt64(1_000_000)].withUnsafeBytes(Array.init), to: service)
        let memory = SampleData.compressible(2 << 20, seed: 4)
        let source = try UnixSocket.open(path)
        Thread.detachNewThread {
            sendAll(memory, to: source)
            close(source)
        }
        let destination = try #require(try stand.arrival())
        #expect(receiveAll(memory.count + 1, from: destination) == memory)
        close(destination)
        #expect(try #require(sender.result()).get().problem == nil)
        #expect(try #require(receiver.result()).get().problem == nil)
        var totals: [UInt64] = [0, 0]
        while totals[0] < memory.count { try #require(recv(service, &totals, 16, Int32(MSG_DONTWAIT)) == 16) }
        #expect(receiverVersion == 1 ? totals[1] == totals[0] : totals[1] < totals[0] / 4 * 3, "\(totals)")
    }

    @Test(
        "A sender exits if the node service closes its connection without a valid request",
        arguments: ["", "127.0.0.1 80", "127.0.0.1\n", "127.0.0.1 65536\n", String(repeating: "1", count: 200)])
    func abandonedSender(request: String) throws {
        let stand = try RelayStand()
        let (sender, service, _) = try stand.sendOnRequest()
        sendAll(request.utf8, to: service)
        close(service)
        #expect(sender.result() == .failure(.noDestination))
    }

    struct Stranger: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var node = "n1"
        var cluster = "lab"
        var peer = "n2"
        var migration: String?
    }

    @Test(
        "Only the node that the migration expects gets through to QEMU",
        arguments: [
            Stranger(testDescription: "another node of the cluster", node: "n3"),
            Stranger(testDescription: "a node of another cluster", cluster: "other"),
            Stranger(testDescription: "the same node with another migration", migration: "00000000-0000-0000-0000-000000000000"),
            Stranger(testDescription: "one that looks for another node", peer: "n3"),
        ])
    func strangers(_ stranger: Stranger) throws {
        let stand = try RelayStand()
        let receiver = try stand.receive()
        let (refused, source) =
            try stranger.migration.map { try stand.send(migration: $0) }
            ?? stand.send(as: stranger.node, of: stranger.cluster, to: stranger.peer)
        sendAll([1, 2, 3], to: source)
        let ending = try #require(refused.result())
        #expect(throws: RelayError.self) { try ending.get() }
        #expect(try stand.arrival(within: .milliseconds(50)) == nil)
        close(source)
        // Whom it waits for gets through afterwards.
        let (sender, expected) = try stand.send()
        sendAll([4, 5], to: expected)
        let destination = try #require(try stand.arrival())
        #expect(receiveAll(2, from: destination) == [4, 5])
        close(expected)
        #expect(receiveAll(1, from: destination).isEmpty)
        close(destination)
        #expect(sender.result() != nil && receiver.result() != nil)
    }

    @Test("A QEMU that ends while it is sent to ends the stream of the other one, and both relays", arguments: [1, 3])
    func lostDestination(connections: Int) throws {
        let stand = try RelayStand()
        let receiver = try stand.receive()
        let (sender, source) = try stand.send(connections: connections)
        let memory = SampleData.random(1 << 20, seed: 3)
        Thread.detachNewThread {
            // For ever, as far as this test is concerned.
            for _ in 0..<10_000 { sendAll(memory[...], to: source) }
        }
        let destination = try #require(try stand.arrival())
        #expect(receiveAll(100_000, from: destination).count == 100_000)
        close(destination)
        #expect(receiveAll(1, from: source).isEmpty)
        #expect(sender.result() != nil && receiver.result() != nil)
        close(source)
    }
}
