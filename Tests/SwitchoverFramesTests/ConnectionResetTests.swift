import ClusterAPI
import ClusterModel
import Foundation
import SeededRandom
import TestSupport
import Testing

@testable import ConnectionReset
@testable import SwitchoverFrames

extension TCPConnection {
    static func random(using generator: inout SeededGenerator, kind: ConnectionKind? = nil) -> TCPConnection {
        let kind = kind ?? ConnectionKind.all[generator.below(ConnectionKind.all.count)]
        func address() -> [UInt8] { [10] + (1..<kind.addressLength).map { _ in UInt8(generator.below(256)) } }
        let (guestAddress, peerAddress) = (address(), address())
        return TCPConnection(
            vlan: kind.isTagged ? UInt16(1 + generator.below(4_094)) : nil, guestAddress: guestAddress, peerAddress: peerAddress,
            guestPort: UInt16(generator.below(65_536)), peerPort: UInt16(generator.below(65_536)))
    }
}

/// A TCP segment without data. It builds and parses frames independently of the product.
struct Segment: Equatable {
    static let (fin, syn, rst, ack): (UInt8, UInt8, UInt8, UInt8) = (1, 2, 4, 16)

    var connection: TCPConnection
    var isFromGuest: Bool
    var flags: UInt8
    var sequence: UInt32 = 0
    var acknowledgment: UInt32 = 0

    private static func bytes(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value.bigEndian, Array.init) }
    private static func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }
    /// Zero if the bytes contain their checksum.
    private static func remainder(_ bytes: [UInt8]) -> Int {
        stride(from: 0, to: bytes.count, by: 2).reduce(0) { $0 + number(bytes[$1..<$1 + 2]) } % 0xffff
    }
    private static func checksum(_ data: [UInt8]) -> [UInt8] { bytes(UInt16(0xffff - remainder(data))) }

    func frame(to destination: [UInt8]? = nil) -> [UInt8] {
        var addresses = [connection.peerAddress, connection.guestAddress]
        var ports = [connection.peerPort, connection.guestPort]
        if isFromGuest { (addresses, ports) = (addresses.reversed(), ports.reversed()) }
        let both = addresses[0] + addresses[1]
        var tcp = Self.bytes(ports[0]) + Self.bytes(ports[1]) + Self.bytes(sequence) + Self.bytes(acknowledgment)
        tcp += [0x50, flags, 0, 0]
        tcp += Self.checksum(both + [0, 6, 0, 20] + tcp) + [0, 0]
        var frame = (destination ?? (isFromGuest ? peer : guest)) + (isFromGuest ? guest : peer)
        if let vlan = connection.vlan { frame += [0x81, 0] + Self.bytes(vlan) }
        let header: [UInt8] = [0x45, 0, 0, 40, 0, 0, 0, 0, 64, 6]
        frame += both.count == 8 ? [8, 0] + header + Self.checksum(header + both) : [0x86, 0xdd, 0x60, 0, 0, 0, 0, 20, 6, 64]
        return frame + both + tcp
    }

    /// Returns nil unless the frame is a segment with valid checksums.
    static func parse(_ frame: [UInt8]) -> Segment? {
        guard frame.count >= 54 else { return nil }
        let vlan = frame[12] == 0x81 ? UInt16(number(frame[14..<16])) : nil
        let packet = Array(frame.dropFirst(vlan == nil ? 12 : 16))
        let (isSix, ip) = (number(packet[..<2]) == 0x86dd, Array(packet.dropFirst(2)))
        let (length, start) = isSix ? (16, 8) : (4, 12)
        guard ip.count >= start + 2 * length + 20,
            isSix ? ip[0] == 0x60 && ip[4..<7] == [0, 20, 6] : packet[..<6] == [8, 0, 0x45, 0, 0, 40] && ip[9] == 6,
            isSix || remainder(Array(ip[..<20])) == 0
        else { return nil }
        let (both, tcp) = (Array(ip[start..<start + 2 * length]), Array(ip[(start + 2 * length)...].prefix(20)))
        guard remainder(both + [0, 6, 0, 20] + tcp) == 0, tcp[12] == 0x50 else { return nil }
        let isFromGuest = Array(frame[6..<12]) == guest
        let (addresses, ports) = ([Array(both[..<length]), Array(both[length...])], [number(tcp[..<2]), number(tcp[2..<4])])
        let (own, other) = isFromGuest ? (0, 1) : (1, 0)
        let connection = TCPConnection(
            vlan: vlan, guestAddress: addresses[own], peerAddress: addresses[other], guestPort: UInt16(ports[own]),
            peerPort: UInt16(ports[other]))
        return Segment(
            connection: connection, isFromGuest: isFromGuest, flags: tcp[13], sequence: UInt32(number(tcp[4..<8])),
            acknowledgment: UInt32(number(tcp[8..<12])))
    }
}

@Suite("Connection lists and reset probes")
struct ConnectionResetTests {
    @Test("A probe is a valid ACK from the peer, addressed to the guest", arguments: UInt64(0)..<4)
    func probe(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        for _ in 0..<250 {
            let connection = TCPConnection.random(using: &generator)
            let frame = ResetProbe.frame(for: connection, from: peer, to: guest)
            #expect(frame.count >= 60 && frame.starts(with: guest + peer))
            let expected = Segment(connection: connection, isFromGuest: false, flags: Segment.ack, acknowledgment: ResetProbe.marker)
            #expect(Segment.parse(frame) == expected)
        }
    }

    @Test("A list survives encoding, and damaged data yields only valid connections", arguments: UInt64(0)..<50)
    func records(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        let connections = (0..<1 + generator.below(30)).map { _ in TCPConnection.random(using: &generator) }
        let records = ConnectionRecords(hoursLeft: connections.reduce(into: [:]) { $0[$1.key] = UInt8(generator.below(121)) })
        #expect(connections.map { TCPConnection(key: $0.key) } == connections)
        #expect(ConnectionRecords(records.data) == records)
        #expect(ConnectionRecords(records.data.dropLast()).hoursLeft.count == connections.count - 1)
        #expect(ConnectionRecords(Data([3, 1, 0, 0, 0]) + records.data) == records)
        var damaged = records.data
        for _ in 0..<20 { damaged[generator.below(damaged.count)] = UInt8(generator.below(256)) }
        #expect(ConnectionRecords(damaged).hoursLeft.keys.allSatisfy { TCPConnection(key: $0) != nil })
    }

    @Test("A full list keeps the newest connections")
    func capacity() {
        let all = (0..<ConnectionRecords.capacity + 100).map { ([UInt8($0 >> 8), UInt8($0 & 0xff)], $0 < 100 ? UInt8(1) : 119) }
        let kept = ConnectionRecords(hoursLeft: Dictionary(uniqueKeysWithValues: all)).hoursLeft
        #expect(kept.count == ConnectionRecords.capacity && Set(kept.values) == [119])
    }

    private func connections(_ count: Int, address: UInt8) -> [TCPConnection] {
        (0..<count).map {
            TCPConnection(vlan: nil, guestAddress: [10, 0, 0, address], peerAddress: [10, 0, 1, 1], guestPort: 7, peerPort: UInt16($0))
        }
    }

    @Test("After its first response, an address gets all probes at a limited rate, and a silent address does not delay them")
    func schedule() {
        let (responding, silent) = (connections(9_000, address: 1), connections(1_000, address: 2))
        var schedule = ProbeSchedule()
        schedule.update(remaining: responding + silent)
        let early = (0..<20).flatMap { _ in schedule.nextProbes(responding: []) }
        #expect(early.count == 40 && Set(early).count == 40)
        let rounds = (0..<10).map { _ in schedule.nextProbes(responding: [[10, 0, 0, 1]]) }
        #expect(rounds.allSatisfy { $0.count <= ProbeSchedule.probesPerRound })
        #expect(Set(rounds.joined()).isSuperset(of: responding))

        schedule.update(remaining: [responding[0]])
        var repeats = 0
        while !schedule.isFinished { repeats += schedule.nextProbes(responding: []).count }
        #expect(repeats == 3 && schedule.round < 200)
    }

    @Test("A guest that never responds gets few probes, from all of its addresses, for a limited time")
    func silentGuest() {
        let all = (0..<40).flatMap { connections(1, address: $0) }
        var schedule = ProbeSchedule()
        schedule.update(remaining: all)
        var probed = Set<TCPConnection>()
        for _ in 0..<ProbeSchedule.roundLimit {
            let probes = schedule.nextProbes(responding: [])
            if probes.count != ProbeSchedule.silentProbesPerRound { Issue.record("\(probes.count) probes in round \(schedule.round)") }
            if schedule.round <= 3 { probed.formUnion(probes) }
        }
        #expect(probed == Set(all) && schedule.isFinished && !schedule.hasResponse)
    }

    @Test("Busy guests share the node's budget, and do not slow a quiet guest below one round per second")
    func budget() {
        var budget = RecordingBudget()
        let busy = (0..<20).map { _ in UUID() }
        let intervals = busy.map { budget.interval(of: $0, afterWorking: .milliseconds(50), sending: 500_000) }
        #expect(intervals.first == .milliseconds(500) && intervals.last == .seconds(10))
        let quiet = budget.interval(of: UUID(), afterWorking: .milliseconds(1), sending: 500)
        for vm in busy { budget.remove(vm) }
        let alone = budget.interval(of: busy[0], afterWorking: .seconds(1), sending: 0)
        #expect(quiet < .seconds(1) && alone < .seconds(5))
    }

    @Test("The event counts the connections of all adapters, and names the cause of a failure")
    func event() throws {
        let vm = try VMName("web1")
        #expect(ResetOutcome.message(for: [ResetOutcome()], of: vm) == nil)
        #expect(ResetOutcome.message(for: [.init(interrupted: 1)], of: vm) == "Reset 1 interrupted TCP connection of web1.")
        #expect(
            ResetOutcome.message(for: [.init(interrupted: 2), .init(interrupted: 3, remaining: 3, isGuestSilent: true)], of: vm)
                == "Reset 2 of 5 interrupted TCP connections of web1. The guest did not respond. Its own firewall may drop the probes.")
    }

    @Test("A node keeps the newest list of a VM across a restart, until the list expires")
    func store() throws {
        let directory = try TemporaryPath.directory("connections")
        var store = ConnectionStore(runtime: directory.path)
        let vm = UUID()
        let lists = [(1, 7), (2, 1), (1, 8)].map { ConnectionList(vm: vm, epoch: $0, process: "n1 5 9", sequence: $1, adapters: [:]) }
        for list in lists { try store.save(list) }
        try store.prune(at: Date())
        #expect(try ConnectionStore(runtime: directory.path).list(of: vm) == lists[1])
        try store.prune(at: Date() + 2 * ConnectionStore.lifetime)
        #expect(try store.list(of: vm) == nil)
        withExtendedLifetime(directory) {}
    }
}
