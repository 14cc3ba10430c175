import ClusterModel
import DataPath
import Foundation
import SCSI
import Testing

@testable import DataPathServer

/// Goal: after the data path has confirmed that an extent is idle, no earlier write reaches it.
@Suite("Pending writes to freed space")
struct QuiesceTests {
    private func isIdle(_ mebibyte: UInt64, _ stand: ServerStand) throws -> Bool {
        let service = try TestClient(stand.folder.controlSocket)
        let request = DataPathRequest.quiesce(session: stand.link.session, extents: [ServerStand.extent(at: mebibyte)])
        service.send(try DataPathFrame.bytes(1, request))
        try stand.pass(.milliseconds(50))
        var (received, reply): ([UInt8], DataPathReply?) = (service.receive(), nil)
        while let frame = try DataPathFrame.next(from: &received) {
            if frame.number == 1 { reply = try frame.decoded(as: DataPathReply.self) }
        }
        return try #require(reply) == .done
    }

    /// A node service sends a write to the second MiB, and exits.
    private func abandonWrite(_ stand: ServerStand) throws {
        stand.target.fate = { $0.isWrite ? .after(.seconds(10)) : .init() }
        let service = try TestClient(stand.folder.controlSocket)
        let request = DataPathRequest.execute(
            session: stand.link.session, name: "WRITE", block: BlockCommand.write.descriptorBlock(at: 2_048, count: 1), lun: 1,
            writes: true,
            readByteCount: 0, milliseconds: 1_000)
        service.send(try DataPathFrame.bytes(1, request, data: [UInt8](repeating: 7, count: 512)))
        try withExtendedLifetime(service) { try stand.pass(.milliseconds(50)) }
    }

    @Test("The write of an earlier node service is aborted or completed first", arguments: [true, false])
    func restartedService(targetAborts: Bool) throws {
        let stand = try ServerStand()
        stand.target.abortManner = targetAborts ? .ends(after: .seconds(1)) : .waits
        try abandonWrite(stand)
        #expect(try isIdle(0, stand) && isIdle(2, stand) && !isIdle(1, stand))
        try stand.pass(.seconds(3))
        #expect(try isIdle(1, stand) == targetAborts)
        try stand.pass(.seconds(10))
        #expect(try isIdle(1, stand))
        #expect((stand.content(at: 1 << 20) == 0) == targetAborts)
    }

    @Test("A reset ends the write of a lost session")
    func lostSession() throws {
        let stand = try ServerStand()
        try abandonWrite(stand)
        stand.target.dropConnections()
        try stand.pass(.seconds(2))
        try stand.admit()
        #expect(try isIdle(2, stand) && stand.target.resetCount == 0)
        #expect(try !isIdle(1, stand))
        #expect(try isIdle(1, stand))
        try stand.pass(.seconds(10))
        #expect(stand.content(at: 1 << 20) == 0)
    }

    @Test("An extent is in use while a VM has it open, and until the last write of a killed VM has ended")
    func killedVM() throws {
        let (stand, vm) = (try ServerStand(), UUID())
        stand.target.abortManner = .waits
        stand.target.fate = { $0.isWrite ? .after(.seconds(3)) : .init() }
        try stand.folder.export(["root": try #require(DataPathExport([ServerStand.extent(at: 1)]))], of: vm)
        var qemu: TestClient? = try stand.open(vm)
        #expect(try !isIdle(1, stand))
        qemu?.write(1, at: 0)
        try stand.pass(.milliseconds(50))
        qemu = nil
        #expect(try !isIdle(1, stand))
        try stand.pass(.seconds(4))
        #expect(try isIdle(1, stand))
    }
}
