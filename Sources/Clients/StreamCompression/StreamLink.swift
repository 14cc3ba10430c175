import Dispatch
import Synchronization

/// The bytes that a stream has carried.
public struct StreamTotals: Hashable, Sendable {
    /// Before compression.
    public var uncompressedBytes: UInt64
    /// On the link.
    public var sentBytes: UInt64

    /// Creates totals, which are zero by default.
    public init(uncompressedBytes: UInt64 = 0, sentBytes: UInt64 = 0) {
        (self.uncompressedBytes, self.sentBytes) = (uncompressedBytes, sentBytes)
    }

    static func += (sum: inout StreamTotals, more: StreamTotals) {
        sum.uncompressedBytes += more.uncompressedBytes
        sum.sentBytes += more.sentBytes
    }
}

/// Limits and measures the stream of a migration, in this process or in a relay.
public protocol StreamControl: Sendable {
    /// Limits the bytes per second after compression, or removes the limit.
    func limit(to bytesPerSecond: UInt64?)
    /// The bytes so far.
    var totals: StreamTotals { get }
}

/// The bandwidth limit and the totals that all connections of a migration share.
public final class StreamLink: StreamControl {
    /// A sender that wakes late can catch up for this long.
    private static let burst = Duration.milliseconds(10)

    private struct State {
        var totals = StreamTotals()
        var bytesPerSecond: UInt64?
        var nextBlockAt = ContinuousClock.now
        var observers: [DispatchSemaphore] = []
    }
    private let state = Mutex(State())

    /// Creates a link without a limit.
    public init() {}

    public var totals: StreamTotals { state.withLock(\.totals) }

    public func limit(to bytesPerSecond: UInt64?) {
        state.withLock { state in
            state.bytesPerSecond = bytesPerSecond.map { max($0, 1) }
            for observer in state.observers { observer.signal() }
        }
    }

    /// Returns a semaphore that each change of the limit signals. The switchover removes the limit, and must not wait for a ``delay``.
    func observeLimit() -> DispatchSemaphore {
        let observer = DispatchSemaphore(value: 0)
        state.withLock { $0.observers.append(observer) }
        return observer
    }

    /// How long the next block has to wait for the limit.
    var delay: Duration { state.withLock { $0.bytesPerSecond == nil ? .zero : max($0.nextBlockAt - .now, .zero) } }

    func record(_ block: StreamTotals) {
        state.withLock { state in
            state.totals += block
            guard let rate = state.bytesPerSecond else { return }
            state.nextBlockAt = max(state.nextBlockAt, .now - Self.burst) + .seconds(Double(block.sentBytes) / Double(rate))
        }
    }
}
