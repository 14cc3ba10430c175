import DataPath
import Foundation
import NBD
import SCSI
import Testing

@testable import DataPathServer

/// Goal: the server skips a flush only if an earlier flush covers every completed change, and batching keeps all replies intact.
@Suite("Flushes and batched replies", .serialized)
struct FlushTests {
    private let stand: ServerStand
    private let vm = UUID()
    private let client: TestClient

    init() throws {
        stand = try ServerStand()
        let export = try #require(DataPathExport([ServerStand.extent(at: 0)]))
        try stand.folder.export(["root": export], of: vm)
        client = try stand.open(vm)
    }

    /// Sends a flush that must succeed, and returns whether it reached the target.
    private func flushReachesTarget() throws -> Bool {
        let before = stand.target.commands.count
        client.request(.flush, cookie: 99)
        try stand.pass(.milliseconds(100))
        #expect(client.done().contains(99))
        return stand.target.commands[before...].contains { $0.code == 0x91 }
    }

    enum Event: CaseIterable { case write, otherClientWrites, failedWrite, zero, trim, open, reset, ownReset, login }

    @Test("An export is clean from a flush until the next event", arguments: Event.allCases)
    func dirty(after event: Event) throws {
        let other = try stand.open(vm)
        #expect(try flushReachesTarget())
        #expect(try !flushReachesTarget())
        switch event {
        case .write: client.write(1, at: 0)
        case .otherClientWrites: other.write(1, at: 0)
        case .failedWrite:
            stand.target.fate = { $0.isWrite ? .refused(.acaActive) : .init() }
            client.write(1, at: 0)
        case .zero: client.request(.writeZeroes, cookie: 1, length: 512)
        case .trim: client.request(.trim, cookie: 1, length: 512)
        case .open: _ = try stand.open(vm)
        case .reset: stand.target.reset()
        case .ownReset: stand.link.reset(try #require(stand.link.unit(ServerStand.disk).lun)) { #expect($0) }
        case .login:
            stand.target.dropConnections()
            try stand.pass(.seconds(2))
            try stand.admit()
        }
        try withExtendedLifetime(other) { try stand.pass(.seconds(2)) }
        #expect(try flushReachesTarget())
        #expect(try !flushReachesTarget())
    }

    @Test("A flush does not cover a write that completes after the flush was sent") func overlappingWrite() throws {
        stand.target.fate = { .after(.milliseconds($0.isWrite ? 20 : 50)) }
        client.write(1, at: 0)
        #expect(try flushReachesTarget())
        #expect(try flushReachesTarget())
        #expect(try !flushReachesTarget())
    }

    @Test("A pending or failed flush leaves the export dirty", arguments: [true, false])
    func unfinishedFlush(isPending: Bool) throws {
        stand.target.fate = { $0.code != 0x91 ? .init() : isPending ? .never : .refused(.acaActive) }
        client.request(.flush, cookie: 1)
        try stand.pass(.milliseconds(100))
        #expect(client.done().isEmpty)
        stand.target.fate = { _ in .init() }
        #expect(try flushReachesTarget())
    }

    @Test("A fenced node rejects the flush of a clean export") func fenced() throws {
        #expect(try flushReachesTarget())
        stand.target.fence(Stand.key)
        try stand.pass(.seconds(2))
        client.request(.flush, cookie: 1)
        try stand.pass(.milliseconds(100))
        #expect(client.receive() == NBDReply.simple(1, error: .notPermitted))
    }

    @Test("A slow client receives replies that exceed its socket buffer") func slowClient() throws {
        for block: UInt64 in 0..<100 { client.write(block, at: block * 1_024) }
        try stand.pass(.milliseconds(100))
        #expect(client.done() == Array(0..<100))
        var expected: [UInt8] = []
        for block in 1...100 {
            let size = block * 512
            client.request(.read, cookie: UInt64(block), offset: UInt64(size), length: UInt32(size))
            expected += NBDReply.simple(UInt64(block))
            expected += stand.target.medium[size..<2 * size]
        }
        var received: [UInt8] = []
        for _ in 0..<200 where received.count < expected.count {
            try stand.pass(.milliseconds(30))
            received += client.receive()
        }
        #expect(Data(received) == Data(expected))
    }
}
