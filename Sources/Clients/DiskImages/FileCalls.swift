import Dispatch
import Executors
import Synchronization

/// Calls of the kernel for files that may lie on a server that does not answer. Each waits on a thread of its own, and whoever made it no longer
/// than it is worth.
///
/// A thread that the kernel holds is lost until the server is back. So after the first call that lasts too long all others fail at once.
public final class FileCalls: Sendable {
    /// For all but what has to bring much to the disk.
    public static let patience = Duration.seconds(10)

    private struct State {
        var lastID: UInt64 = 0
        /// The functions that fail the calls in progress.
        var waiting: [UInt64: @Sendable () -> Void] = [:]
        /// Whether a call has timed out.
        var isSilent = false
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
        defer { state.withLock { $0.waiting[id] = nil } }
        let silence = FileSilence(path: path)
        let result: Result<Value, any Error>? = await firstResult(within: limit) { finish in
            let isSilent = state.withLock { state in
                state.waiting[id] = { finish(.failure(silence)) }
                return state.isSilent
            }
            if isSilent { return finish(.failure(silence)) }
            if !Task.isCancelled { queue.async { finish(Result(catching: call)) } }
        }
        if let result { return try result.get() }
        try Task.checkCancellation()
        // The other calls wait for the same server.
        let others = state.withLock { state in
            state.isSilent = true
            return Array(state.waiting.values)
        }
        for fail in others { fail() }
        throw silence
    }
}

/// The kernel does not come back with an answer about a file.
public struct FileSilence: Error, Hashable, CustomStringConvertible {
    public var path: String
    public var description: String { "\(path) does not respond. Check the disk or the server that stores it." }
}
