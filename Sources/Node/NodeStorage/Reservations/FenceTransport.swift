import DataPath
import Executors
import SCSI

/// The transport of a fence. It reports a reset that is late, and continues to wait for the answer, which alone proves the fence.
struct FenceTransport: SCSITransport {
    let session: any SCSITransport
    /// The time after which a reset is late. A target that waits for nothing answers within milliseconds.
    var delay = Duration.milliseconds(500)
    /// Runs once beside a late reset. The answer cancels it.
    let whenResetIsLate: @Sendable () async -> Void

    var name: String { session.name }
    func accessibleByteCount(of lun: LogicalUnitNumber) -> UInt64? { session.accessibleByteCount(of: lun) }
    func redundantPaths(to lun: LogicalUnitNumber) -> [any SCSITransport] { session.redundantPaths(to: lun) }

    func execute(_ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) -> SCSIReply {
        try await session.execute(command, on: lun, within: limit)
    }

    func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        async let _ = reportLateReset()
        if let dataPath = session as? DataPathSession {
            try await dataPath.resetLogicalUnit(lun, within: limit, isForFence: true)
        } else {
            try await session.resetLogicalUnit(lun, within: limit)
        }
    }

    private func reportLateReset() async { if await pause(for: delay) { await whenResetIsLate() } }
}
