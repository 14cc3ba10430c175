import ClusterAPI
import Executors
import Synchronization

/// Makes guessing passwords slow, and keeps sign-ins from taking all of the processor and the memory: each costs some of both.
///
/// One of each network is tried at a time, and networks take turns: whoever guesses keeps others waiting for moments, and nobody out.
final class SignInLimits: Sendable {
    /// Somebody in a network (``CallerAddress/network``), trying one name.
    struct Visitor: Hashable, Sendable {
        var network: String
        var user: String
    }
    private struct Failures {
        var count = 0
        var lastAt = ContinuousClock.now
        /// Nothing is tried before this.
        var pausedUntil: ContinuousClock.Instant?
    }
    /// In the line of those who wait for their turn, and of those who have it.
    private struct Place {
        var ticket: UInt64
        var network: String
        var isUnderWay = false
    }
    private struct State {
        var failures: [Visitor: Failures] = [:]
        /// In the order in which they came.
        var line: [Place] = []
        var lastTicket: UInt64 = 0
    }
    private let state = Mutex(State())
    /// Typing errors that cost nothing.
    private static let freeFailures = 5
    private static let longestPause = Duration.seconds(900)
    private static let mostUnderWay = 4
    private static let mostWaitingOfNetwork = 8
    private static let mostWaiting = 1_000
    private static let mostRemembered = 10_000
    private let patience: Duration

    /// - Parameter patience: How long somebody waits for his turn.
    init(patience: Duration = .seconds(20)) { self.patience = patience }

    /// Tries a password, unless there were too many wrong ones.
    ///
    /// - Parameter attempt: nil when it was wrong.
    /// - Throws: ``APIError/Code/busy`` with how long to wait.
    func run<Value: Sendable>(for visitor: Visitor, _ attempt: () async throws(APIError) -> Value?) async throws(APIError) -> Value? {
        let ticket = try join(visitor)
        defer { state.withLock { state in state.line.removeAll { $0.ticket == ticket } } }
        guard await poll(within: patience, every: .milliseconds(10), until: { isTurn(of: ticket) }) else { throw Self.crowded }
        // Others of his may have failed while he waited.
        try state.withLock { state throws(APIError) in try Self.check(visitor, state) }
        let value = try await attempt()
        note(hasFailed: value == nil, visitor)
        return value
    }

    private static let crowded = APIError(.busy, "Too many sign-ins are in progress. Try again in a few seconds.")

    private func join(_ visitor: Visitor) throws(APIError) -> UInt64 {
        try state.withLock { state throws(APIError) -> UInt64 in
            try Self.check(visitor, state)
            guard state.line.count < Self.mostWaiting,
                state.line.count(where: { $0.network == visitor.network }) < Self.mostWaitingOfNetwork
            else { throw Self.crowded }
            state.lastTicket += 1
            state.line.append(Place(ticket: state.lastTicket, network: visitor.network))
            return state.lastTicket
        }
    }

    private static func check(_ visitor: Visitor, _ state: State) throws(APIError) {
        guard let until = state.failures[visitor]?.pausedUntil, until > .now else { return }
        throw APIError(.busy, "Too many failed sign-in attempts. Try again in \((until - .now).components.seconds + 1) seconds.")
    }

    /// The first in line whose network has nobody under way goes next.
    private func isTurn(of ticket: UInt64) -> Bool {
        state.withLock { state in
            let busy = Set(state.line.lazy.filter(\.isUnderWay).map(\.network))
            guard state.line.count(where: \.isUnderWay) < Self.mostUnderWay,
                let next = state.line.firstIndex(where: { !$0.isUnderWay && !busy.contains($0.network) }), state.line[next].ticket == ticket
            else { return false }
            state.line[next].isUnderWay = true
            return true
        }
    }

    private func note(hasFailed: Bool, _ visitor: Visitor) {
        state.withLock { state in
            guard hasFailed else {
                state.failures[visitor] = nil
                return
            }
            // Whoever fills this with made-up names must not make it grow, nor have others forgotten: the oldest go.
            if state.failures.count >= Self.mostRemembered, let oldest = state.failures.min(by: { $0.value.lastAt < $1.value.lastAt }) {
                state.failures[oldest.key] = nil
            }
            var failures = state.failures[visitor] ?? Failures()
            failures.count += 1
            failures.lastAt = .now
            let excess = failures.count - Self.freeFailures
            if excess >= 0 { failures.pausedUntil = .now + min(Self.longestPause, .seconds(10 << min(excess, 10))) }
            state.failures[visitor] = failures
        }
    }
}
