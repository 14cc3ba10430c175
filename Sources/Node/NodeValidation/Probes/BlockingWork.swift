import Executors
import Foundation
import Synchronization

/// Work that waits in the kernel, on a thread of its own.
enum BlockingWork {
    /// - Parameter work: Ends by itself within seconds; it is asked now and then whether anybody still waits.
    static func run<Value: Sendable>(
        _ name: String, _ work: @escaping @Sendable (_ isCancelled: @Sendable () -> Bool) throws -> Value
    ) async throws -> Value {
        let flag = CancellationFlag()
        return try await withTaskCancellationHandler {
            try await onOwnThread(name) { try work { flag.isSet } }
        } onCancel: {
            flag.set()
        }
    }

    /// Work that may never end, because a file server that is gone never answers: it is left alone then.
    ///
    /// - Parameters:
    ///   - abandoned: Called with what the work came to when nobody waits for it any more.
    /// - Throws: What the work throws, ``ProbeProblem`` when it did not end in time, `CancellationError`.
    static func run<Value: Sendable>(
        _ what: String, within limit: Duration, abandoned: @escaping @Sendable (Value) -> Void = { _ in },
        _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        let (answers, continuation) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
        let thread = Thread {
            let result = Result { try work() }
            if case .terminated = continuation.yield(result), case .success(let value) = result { abandoned(value) }
            continuation.finish()
        }
        thread.name = "file share"
        thread.start()
        let problem = ProbeProblem("\(what) timed out after \(limit.components.seconds) s. The file server does not respond.")
        return try await withTimeout(limit, else: problem) {
            for await answer in answers { return try answer.get() }
            throw CancellationError()
        }
    }
}

/// Tells a thread that its result is no longer wanted.
final class CancellationFlag: Sendable {
    private let value = Atomic(false)
    var isSet: Bool { value.load(ordering: .relaxed) }
    func set() { value.store(true, ordering: .relaxed) }
}
