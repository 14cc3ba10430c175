import ClusterAPI
import Executors
import Synchronization

/// Plays a machine's serial port: sends back what is typed, or prints for ever, until the test ends it.
final class FakeChannel: MachineChannel {
    private struct State {
        /// How much was taken from it.
        var taken = 0
        var ending: ChannelEnding?
        var isClosed = false
    }
    private let state = Mutex(State())
    private let (echo, typed) = AsyncStream.makeStream(of: [UInt8].self)

    var taken: Int { state.withLock { $0.taken } }
    var isClosed: Bool { state.withLock { $0.isClosed } }
    private let isFlooding: Bool

    init(isFlooding: Bool) { self.isFlooding = isFlooding }

    func end(_ ending: ChannelEnding) {
        state.withLock { $0.ending = ending }
        typed.finish()
    }

    func receive() async throws(ChannelEnding) -> [UInt8] {
        if isFlooding {
            let bytes = [UInt8](repeating: 0x2e, count: 32_768)
            state.withLock { $0.taken += bytes.count }
            return bytes
        }
        for await bytes in echo { return bytes }
        throw state.withLock { $0.ending } ?? .failed("Nobody waits for it any more.")
    }

    func send(_ bytes: [UInt8]) async throws(ChannelEnding) {
        if let ending = state.withLock({ $0.ending }) { throw ending }
        typed.yield(bytes)
    }

    func close() async { state.withLock { $0.isClosed = true } }

    /// Waits until it was closed, at most ten seconds.
    func waitForClose() async -> Bool { await poll(within: .seconds(10), every: .milliseconds(10)) { isClosed } }
}
