import CCorosync
import Executors

/// Runs a call and gives up waiting for it when the time is over.
///
/// The client libraries wait for Corosync without a limit. A call that hangs keeps the thread of its connection; it does not keep the
/// caller. Its late result is dropped.
///
/// - Parameter thread: The thread of the connection. The call starts there, without a detour over Swift's shared threads.
func withDeadline<Success: Sendable>(
    _ call: String, _ limit: Duration, on thread: ThreadExecutor? = nil,
    _ work: @escaping @Sendable (ContinuousClock.Instant) async throws(CorosyncError) -> Success
) async throws(CorosyncError) -> Success {
    let deadline = ContinuousClock.now + limit
    var worker: Task<Void, Never>?
    defer { worker?.cancel() }
    // A little later than the work's own deadline, so that the caller receives its more precise error.
    let result: Result<Success, CorosyncError>? = await firstResult(within: limit + .milliseconds(100)) { finish in
        worker = Task(executorPreference: thread?.tasks) {
            do throws(CorosyncError) { finish(.success(try await work(deadline))) } catch { finish(.failure(error)) }
        }
    }
    guard let result else { throw Task.isCancelled ? .cancelled(call: call) : .noAnswer(call: call, after: limit) }
    return try result.get()
}

/// Repeats a call while Corosync says "try again", without keeping the thread between two tries.
nonisolated(nonsending) func retrying(
    _ call: String, limit: Duration, until deadline: ContinuousClock.Instant, _ attempt: () throws(CorosyncError) -> cs_error_t
) async throws(CorosyncError) {
    let code = try await poll(within: deadline - .now, every: .milliseconds(1)) { () throws(CorosyncError) -> cs_error_t? in
        let code = try attempt()
        return code == CS_ERR_TRY_AGAIN ? nil : code
    }
    guard let code else { throw Task.isCancelled ? .cancelled(call: call) : .busy(call: call, after: limit) }
    try check(call, code)
}

/// Repeats the first call of a library until Corosync listens.
nonisolated(nonsending) func connecting(
    _ call: String, limit: Duration, until deadline: ContinuousClock.Instant, _ attempt: () -> cs_error_t
) async throws(CorosyncError) {
    var code = CS_OK
    let hasResponded = await poll(within: deadline - .now - .milliseconds(50), every: .milliseconds(50)) {
        code = attempt()
        return code == CS_OK || !CorosyncCode(code).mayConnectLater
    }
    guard hasResponded else { throw Task.isCancelled ? .cancelled(call: call) : .notConnected(after: limit, CorosyncCode(code)) }
    try check(call, code)
}

func check(_ call: String, _ code: cs_error_t) throws(CorosyncError) {
    guard code == CS_OK else { throw .refused(call: call, CorosyncCode(code)) }
}
