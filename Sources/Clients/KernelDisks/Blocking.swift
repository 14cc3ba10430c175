import Executors
import SCSI

/// Runs each kernel call that can block on its own thread, so that one stalled disk delays no other disk.
enum Blocking {
    /// - Throws: An error with an unknown outcome after a timeout or a cancellation, because the call continues.
    static func run<Value: Sendable>(
        _ what: String, within limit: Duration, _ work: @escaping @Sendable () throws(SCSITransportError) -> Value
    ) async throws(SCSITransportError) -> Value {
        if let value = try await runBlocking(within: limit, work) { return value }
        throw Task.isCancelled
            ? SCSITransportError(cause: .cancelled, outcome: .unknown, description: "\(what) was canceled.")
            : SCSITransportError(cause: .deadline, outcome: .unknown, description: "\(what) timed out after \(limit).")
    }
}
