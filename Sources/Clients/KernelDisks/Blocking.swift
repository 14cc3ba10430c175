import Dispatch
import Foundation
import SCSI
import Synchronization

/// Calls of the kernel that may block for as long as a disk does, each on a thread of its own: those that wait for one disk keep nobody else waiting.
enum Blocking {
    /// Only for deadlines.
    private static let clock = DispatchQueue(label: "apus.kernel-disks")

    /// Returns the result, or that nobody knows it when the time is over or the task is cancelled. The call goes on then: nothing can take it back.
    static func run<Value: Sendable>(
        _ what: String, within limit: Duration, _ work: @escaping @Sendable () throws(SCSITransportError) -> Value
    ) async throws(SCSITransportError) -> Value {
        let waiter = Waiter<Value>()
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                waiter.wait(continuation)
                Thread.detachNewThread {
                    do throws(SCSITransportError) { waiter.end(.success(try work())) } catch { waiter.end(.failure(error)) }
                }
                clock.asyncAfter(deadline: .now() + limit / .seconds(1)) {
                    waiter.end(
                        .failure(
                            SCSITransportError(cause: .deadline, outcome: .unknown, description: "\(what) timed out after \(limit).")))
                }
            }
        } onCancel: {
            waiter.end(.failure(SCSITransportError(cause: .cancelled, outcome: .unknown, description: "\(what) was canceled.")))
        }
        return try result.get()
    }

    /// Takes the first of several results.
    private final class Waiter<Value: Sendable>: Sendable {
        private struct State {
            var continuation: CheckedContinuation<Result<Value, SCSITransportError>, Never>?
            var early: Result<Value, SCSITransportError>?
            var isOver = false
        }
        private let state = Mutex(State())

        func wait(_ continuation: CheckedContinuation<Result<Value, SCSITransportError>, Never>) {
            let early = state.withLock { state in
                if state.early == nil { state.continuation = continuation }
                return state.early
            }
            if let early { continuation.resume(returning: early) }
        }

        func end(_ result: Result<Value, SCSITransportError>) {
            let continuation = state.withLock { state -> CheckedContinuation<Result<Value, SCSITransportError>, Never>? in
                guard !state.isOver else { return nil }
                state.isOver = true
                if state.continuation == nil { state.early = result }
                defer { state.continuation = nil }
                return state.continuation
            }
            continuation?.resume(returning: result)
        }
    }
}
