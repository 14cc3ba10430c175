import ClusterModel
import Foundation
import SeededRandom
import TestSupport
import Testing

@testable import ConnectionReset
@testable import QEMU
@testable import SwitchoverFrames

/// The test plays the guest on one tap of a bridge, and its peers on another. Needs root.
@Suite("Connection tables on real taps", .serialized, .timeLimit(.minutes(2)))
struct ConnectionTableTests {
    private struct Network {
        var lab: TapLab
        var guestTap, peerTap: Tap
        var table: ConnectionTable

        func load(_ script: String) async throws {
            try await checkProgram(["ip", "netns", "exec", lab.namespace, "nft", "-f", "-"], input: script)
        }

        /// Returns the next segment at a tap.
        func next(at tap: Tap, within milliseconds: Int32 = 5_000) -> Segment? {
            while let frame = tap.take(within: milliseconds) {
                if let segment = Segment.parse(Array(frame.dropFirst(plainHeader.count))) { return segment }
            }
            return nil
        }

        /// Sends a segment, and returns what arrives at the other side.
        @discardableResult
        func pass(_ connection: TCPConnection, _ flags: UInt8, fromGuest: Bool = false, sequence: UInt32 = 1) throws -> Segment {
            let segment = Segment(connection: connection, isFromGuest: fromGuest, flags: flags, sequence: sequence)
            try (fromGuest ? guestTap : peerTap).send(segment.frame())
            return try #require(next(at: fromGuest ? peerTap : guestTap), "\(segment) was dropped or damaged")
        }

        var recorded: Set<TCPConnection> {
            get throws { Set(try table.records().hoursLeft.keys.compactMap { TCPConnection(key: $0) }) }
        }

        func interrupt(_ connections: [TCPConnection]) throws {
            try table.add(ConnectionRecords(hoursLeft: connections.reduce(into: [:]) { $0[$1.key] = 5 }), as: .interrupted)
        }
    }

    private static let (fin, syn, rst, ack) = (Segment.fin, Segment.syn, Segment.rst, Segment.ack)

    /// Runs `body` with one connection of each kind.
    private func withNetwork(_ body: (Network, [TCPConnection]) async throws -> Void) async throws {
        try await TapLab.with { lab in
            try await lab.command("link", "set", "destination", "up")
            let table = ConnectionTable(tap: "source", mac: try #require(MACAddress("52:54:00:12:34:56")))
            let network = Network(lab: lab, guestTap: try lab.tap("source"), peerTap: try lab.tap("destination"), table: table)
            // The bridge has learned the peer's address on another port.
            try network.peerTap.send(frame(to: broadcast))
            // The first call binds the table's socket to the namespace.
            #expect(try !lab.inside { try table.exists })
            try await network.load(table.script)
            #expect(try table.exists)
            var generator = SeededGenerator(seed: 1)
            try await body(network, ConnectionKind.all.map { TCPConnection.random(using: &generator, kind: $0) })
        }
    }

    @Test("A connection is recorded from its handshake until the peer cannot be waiting")
    func recording() async throws {
        try await withNetwork { network, connections in
            for connection in connections {
                try network.pass(connection, Self.syn)
                for flags in [Self.syn | Self.ack, Self.ack] { try network.pass(connection, flags, fromGuest: true) }
                #expect(try network.recorded == [], "A request and the guest's own frames must record nothing.")
                try network.peerTap.send(
                    Segment(connection: connection, isFromGuest: false, flags: Self.ack).frame(to: [2, 0, 0, 0, 0, 9]))
                try #require(network.next(at: network.guestTap) != nil)
                #expect(try network.recorded == [], "A flooded frame belongs to another host.")

                try network.pass(connection, Self.ack)
                try network.pass(connection, Self.fin | Self.ack)
                #expect(try network.recorded == [connection], "The peer can still read.")
                try network.pass(connection, Self.fin | Self.ack, fromGuest: true)
                try network.pass(connection, Self.ack)
                #expect(try network.recorded == [])

                // The guest is the client, and reuses the ports at once.
                for fromGuest in [false, true] {
                    try network.pass(connection, Self.syn | Self.ack)
                    #expect(try network.recorded == [connection])
                    try network.pass(connection, Self.rst, fromGuest: fromGuest)
                    #expect(try network.recorded == [])
                }
            }
        }
    }

    @Test("A probe reaches only the guest, and only its response for an interrupted connection becomes an ACK")
    func reset() async throws {
        try await withNetwork { network, connections in
            let probe = try network.lab.inside { try ResetProbe(tap: "source", mac: guest) }
            for connection in connections {
                #expect(try network.pass(connection, Self.rst, fromGuest: true, sequence: ResetProbe.marker).flags == Self.rst)
                try network.interrupt([connection])
                #expect(try network.recorded == [connection])
                try probe.send(for: connection)
                #expect(network.next(at: network.guestTap)?.connection == connection)
                #expect(network.next(at: network.peerTap, within: 50) == nil)
                #expect(try !network.table.respondingAddresses().contains(connection.guestAddress))

                for flags in [Self.rst, Self.rst | Self.ack] {
                    let response = try network.pass(connection, flags, fromGuest: true, sequence: ResetProbe.marker)
                    #expect(response == Segment(connection: connection, isFromGuest: true, flags: Self.ack, sequence: ResetProbe.marker))
                }
                #expect(try network.table.respondingAddresses().contains(connection.guestAddress))
                #expect(try network.table.interruptedConnections() == [connection])
                try network.pass(connection, Self.ack)
                #expect(try network.pass(connection, Self.rst, fromGuest: true).flags == Self.rst)
                #expect(try network.recorded == [])
            }
        }
    }

    @Test("A firewall that drops everything lets the reset pass, and what it drops is not recorded")
    func firewall() async throws {
        try await withNetwork { network, connections in
            var adapter = VMInterface(name: "lan", mac: network.table.mac, bridge: "br0")
            (adapter.inboundPolicy, adapter.outboundPolicy) = (.drop, .drop)
            let tap = TapDevice(name: "source")
            try await network.load(FirewallTable(AdapterFirewall(of: adapter), tap: tap).script(device: 0, keepsFlows: false))
            for connection in connections {
                try network.peerTap.send(Segment(connection: connection, isFromGuest: false, flags: Self.ack).frame())
            }
            #expect(network.next(at: network.guestTap, within: 200) == nil)
            #expect(try network.recorded == [])

            try network.interrupt(connections)
            let flows = FlowBatch.admitting(connections.filter { $0.vlan != nil }, adapter: "lan")
            let probe = try network.lab.inside {
                try FlowTable(tap: tap, adapter: "lan").add(flows)
                return try ResetProbe(tap: tap.name, mac: guest)
            }
            for connection in connections {
                try probe.send(for: connection)
                #expect(network.next(at: network.guestTap)?.connection == connection)
                #expect(try network.pass(connection, Self.rst, fromGuest: true, sequence: ResetProbe.marker).flags == Self.ack)
                try network.pass(connection, Self.ack)
                try network.pass(connection, Self.rst, fromGuest: true)
            }
            #expect(try network.recorded == [])
        }
    }

    @Test("A full list is imported, and interrupted connections can be abandoned")
    func importing() async throws {
        try await withNetwork { network, connections in
            var generator = SeededGenerator(seed: 2)
            let many = (0..<ConnectionRecords.capacity).map { _ in TCPConnection.random(using: &generator) }
            try network.interrupt(connections)
            try network.table.abandon(connections)
            try await requireEventually(within: 10) { try network.table.interruptedConnections().isEmpty }
            try network.table.add(ConnectionRecords(hoursLeft: many.reduce(into: [:]) { $0[$1.key] = 9 }), as: .open)
            // The kernel resizes the sets in the background, and a dump can miss elements meanwhile.
            try await requireEventually(within: 30) { try network.recorded == Set(many) }
            #expect(try network.table.records().hoursLeft.values.allSatisfy { (8...9).contains($0) })
        }
    }
}
