import Dispatch
import Synchronization

/// Calls of the kernel for files that may lie on a server that does not answer. Each waits on a thread of its own, and whoever made it no longer
/// than it is worth.
///
/// A thread that the kernel holds is lost until the server is back. So after the first call that lasts too long all others fail at once.
public final class FileCalls: Sendable {
    /// For all but what has to bring much to the disk.
    public static let patience = Duration.seconds(10)

    private struct Call {
        var due: ContinuousClock.Instant
        var giveUp: @Sendable (any Error) -> Void
    }
    private struct State {
        var lastID: UInt64 = 0
        var underWay: [UInt64: Call] = [:]
        var isWatched = false
        /// There was no answer.
        var silence: FileSilence?
    }
    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "apus.file-calls", attributes: .concurrent)
    private let path: String

    /// - Parameter path: What all of them are about, for messages.
    public init(about path: String) { self.path = path }

    /// - Throws: What the call throws; ``FileSilence``; or `CancellationError`, at once, whether or not the kernel is done with it.
    public func run<Value: Sendable>(
        within limit: Duration = FileCalls.patience, _ call: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        let id = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { answer in
                let silence = state.withLock { state in
                    if state.silence == nil {
                        state.underWay[id] = Call(due: .now + limit) { answer.resume(throwing: $0) }
                    }
                    return state.silence
                }
                if let silence { return answer.resume(throwing: silence) }
                // Cancelled before there was anything to give up.
                if Task.isCancelled {
                    end(id)?.giveUp(CancellationError())
                    return
                }
                queue.async { [self] in
                    let result = Result { try call() }
                    // Whoever waited may have gone.
                    if end(id) != nil { answer.resume(with: result) }
                }
                watch()
            }
        } onCancel: {
            end(id)?.giveUp(CancellationError())
        }
    }

    /// - Returns: nil when it has its answer already.
    private func end(_ id: UInt64) -> Call? { state.withLock { $0.underWay.removeValue(forKey: id) } }

    /// One timer for all, as long as there are some: most calls take no time.
    private func watch() {
        let begins = state.withLock { state in
            defer { state.isWatched = true }
            return !state.isWatched
        }
        if begins { lookAgain() }
    }

    private func lookAgain() {
        queue.asyncAfter(deadline: .now() + .milliseconds(500)) { [self] in
            let (late, silence, isOver) = state.withLock { state in
                let isLate = state.underWay.contains { $0.value.due <= .now }
                if isLate, state.silence == nil { state.silence = FileSilence(path: path) }
                // The others wait for the same server.
                let late = isLate ? Array(state.underWay.values) : []
                if isLate { state.underWay = [:] }
                if state.underWay.isEmpty { state.isWatched = false }
                return (late, state.silence, state.underWay.isEmpty)
            }
            if let silence { for call in late { call.giveUp(silence) } }
            if !isOver { lookAgain() }
        }
    }
}

/// The kernel does not come back with an answer about a file.
public struct FileSilence: Error, Hashable, CustomStringConvertible {
    public var path: String
    public var description: String { "\(path) does not respond. Check the disk or the server that stores it." }
}
