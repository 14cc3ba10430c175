import Synchronization

/// Bytes on their way from one who never waits to one who may be slow. When too many wait, the oldest go.
final class Backlog: Sendable {
    private struct State {
        var bytes: [UInt8]
        var reader: CheckedContinuation<[UInt8]?, Never>?
        var isFinished = false

        /// What the reader, if there is one, is to have now.
        mutating func delivery() -> (reader: CheckedContinuation<[UInt8]?, Never>, bytes: [UInt8]?)? {
            guard let reader, isFinished || !bytes.isEmpty else { return nil }
            self.reader = nil
            defer { bytes = [] }
            return (reader, bytes.isEmpty ? nil : bytes)
        }
    }
    private let state: Mutex<State>
    private let limit: Int

    init(_ bytes: [UInt8] = [], limit: Int) {
        state = Mutex(State(bytes: bytes))
        self.limit = limit
    }

    func put(_ bytes: [UInt8]) {
        change { state in
            guard !state.isFinished else { return }
            state.bytes += bytes
            // Half of them: so that it is not done again for every byte that follows.
            if state.bytes.count > limit { state.bytes.removeFirst(state.bytes.count - limit / 2) }
        }
    }

    /// What waits is still read.
    func finish() { change { $0.isFinished = true } }

    /// The next bytes; nil when no more will come, or when the task is cancelled. One task reads at a time.
    func next() async -> [UInt8]? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { reader in
                change { state in
                    precondition(state.reader == nil, "a backlog has one reader")
                    state.reader = reader
                }
            }
        } onCancel: {
            finish()
        }
    }

    private func change(_ body: (inout State) -> Void) {
        let delivery = state.withLock { state in
            body(&state)
            return state.delivery()
        }
        delivery?.reader.resume(returning: delivery?.bytes)
    }
}
