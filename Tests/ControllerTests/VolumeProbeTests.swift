import SCSI
import Testing

@testable import NodeStorage

@Suite("Volume probe")
struct VolumeProbeTests {
    @Test("A path that the kernel removes counts as failed until another path replaces it")
    func removedPath() {
        let degraded = VolumeProbe.merge(["sdb": true], into: ["sdb": true, "sdc": true])
        #expect(degraded == ["sdb": true, "sdc": false])
        #expect(VolumeProbe.merge(["sdb": true], into: degraded) == degraded)
        #expect(VolumeProbe.merge(["sdb": true, "sdf": true], into: degraded) == ["sdb": true, "sdf": true])
    }

    private struct Path: SCSITransport {
        let name = "/dev/sdb"
        let reply: SCSIReply?
        func execute(_ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration) throws(SCSITransportError) -> SCSIReply {
            guard let reply else { throw SCSITransportError(cause: .refused, outcome: .notSent, description: "The path is busy.") }
            return reply
        }
        func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) { Issue.record("A probe must not reset the LUN.") }
    }

    @Test("A path is down if its port responds without the LUN")
    func unmappedPath() async throws {
        let lun = try #require(LogicalUnitNumber(1))
        let cases: [(SCSIReply?, Bool?)] = [
            (SCSIReply(status: .good, data: [0]), true), (SCSIReply(status: .good, data: [0x7f]), false),
            (SCSIReply(status: .good, data: [0x20]), false),
            (SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2500)), false),
            (SCSIReply(status: .checkCondition, sense: SCSISense(key: .unitAttention, code: 0x2900)), nil), (nil, nil),
        ]
        for (reply, expected) in cases { #expect(await VolumeProbe.isMapped(lun, on: Path(reply: reply)) == expected) }
    }
}
