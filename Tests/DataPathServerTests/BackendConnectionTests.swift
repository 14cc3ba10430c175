import ClusterModel
import DataPath
import EmulatedDisks
import Foundation
import NBD
import SCSI
import TestSupport
import Testing

@testable import DataPathServer

/// Goal: a backend cannot abort a write, so nothing may overtake one, repeat it or free its memory.
@Suite(.timeLimit(.minutes(1)))
final class BackendConnectionTests {
    private let backend = ManualBackend()
    private var now = ContinuousClock.now
    private var replies: [NBDError?] = []
    private weak var memory: DiskMemory?
    private lazy var link = SessionLink(
        to: "manual", clock: { [unowned self] in now }, connect: { [backend] in try BackendConnection { backend } })
    private var unit: DiskUnit { link.unit(backend.properties.id) }

    private func connect() async throws {
        try await requireEventually(within: 60, every: 1) {
            if link.session != 0 { return true }
            pass(seconds: 1)
            return false
        }
        unit.admit(
            DataPathUnit(
                disk: unit.disk, lun: 0, blockByteCount: 512, largestTransfer: 1 << 20, writeSameBlockCount: 0, canUnmap: false, key: nil))
    }

    private func pass(seconds: Int = 0) {
        for step in 0...seconds {
            if step > 0 { now += .seconds(1) }
            link.exchange(Int16(POLLIN))
            _ = link.look(at: now)
        }
    }

    private func write(of client: DiskRequest.Client = .init()) {
        let data = DiskMemory(byteCount: 512)
        memory = data
        unit.submit(
            DiskRequest(.write, of: client, byteOffset: 0, byteCount: 512, isDurable: false, memory: data) { [unowned self] in
                replies.append($0)
            })
    }

    private func complete(_ result: BlockResult = .success) throws {
        try #require(backend.operations.count == 1)
        try backend.completeFirst(result)
        pass()
    }

    @Test("A stall of an hour only delays a write, and a reset waits for it")
    func stall() async throws {
        try await connect()
        let session = link.session
        var isReset: Bool?
        write()
        link.reset(.zero) { isReset = $0 }
        pass(seconds: 3_600)
        #expect(replies.isEmpty)
        try complete()
        #expect(replies == [nil] && isReset == nil)
        pass(seconds: 3_600)
        try complete()
        #expect(isReset == true && link.session == session)
    }

    @Test("The write of a killed QEMU keeps its memory, and delays the next write to its blocks")
    func abandonedWrite() async throws {
        try await connect()
        let client = DiskRequest.Client()
        write(of: client)
        client.isOver = true
        link.dropAbandoned()
        pass(seconds: 3_600)
        #expect(memory != nil)
        write()
        pass(seconds: 1)
        try complete()
        try complete()
        #expect(replies == [nil, nil] && memory == nil)
    }

    @Test("A lost session ends after its last command, and the next session repeats the write")
    func sessionLoss() async throws {
        try await connect()
        write()
        backend.loss = "disconnected"
        var isReset: Bool?
        link.reset(.zero) { isReset = $0 }
        pass(seconds: 5)
        #expect(link.session != 0 && isReset == false)
        try complete(.failure("disconnected"))
        #expect(link.session == 0 && replies.isEmpty)
        backend.loss = nil
        pass(seconds: 2)
        // The clock stands still during the login, so that the held write cannot time out.
        try await requireEventually(within: 60, every: 1) {
            pass()
            return link.session != 0
        }
        try await connect()
        try complete()
        #expect(replies == [nil])
    }

    @Test("Backend errors reach QEMU, and only a conflict closes the disk")
    func errors() async throws {
        try await connect()
        for result in [BlockResult.noSpace, .failure("broken"), .success, .reservationConflict] {
            write()
            try complete(result)
        }
        write()
        #expect(replies == [.noSpace, .failed, nil, .notPermitted, .notPermitted])
    }
}
