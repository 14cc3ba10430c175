import ClusterAPI
import Executors

/// Waits for long work on a node, and reconnects while the node service is unreachable.
///
/// The work does not depend on the connection, so a restart of the service or a short network outage must not end the wait.
public struct Follower: Sendable {
    private let reconnectTimeout: Duration
    private let clock: any WaitClock
    private static let reconnectInterval = Duration.milliseconds(300)

    /// - Parameter reconnectTimeout: How long the node can be unreachable, counted from its last response.
    public init(reconnectTimeout: Duration, clock: any WaitClock = MonotonicClock()) {
        self.reconnectTimeout = reconnectTimeout
        self.clock = clock
    }

    /// Whether an error means that the node did not respond, and not that it rejected the request.
    public static func isDisconnection(_ error: APIError) -> Bool { error.code == .unreachable || error.code == .timeout }

    /// Queries the node at an interval until the query returns a value.
    ///
    /// - Throws: The query's error, but a disconnection only after the reconnect timeout.
    public nonisolated(nonsending) func query<Value>(
        every interval: Duration, _ query: nonisolated(nonsending) () async throws -> Value?
    ) async throws -> Value {
        try await run(every: interval) { didRespond in
            let value = try await query()
            didRespond()
            return value
        }
    }

    /// Reads a stream of statuses, and opens it again when it is interrupted.
    ///
    /// - Parameters:
    ///   - silence: The error message for a stream that keeps ending without a final status.
    ///   - isFinal: Receives each status.
    /// - Returns: The final status.
    public nonisolated(nonsending) func stream<Status: Sendable>(
        else silence: String, _ open: nonisolated(nonsending) () async throws -> AsyncThrowingStream<Status, any Error>,
        until isFinal: (Status) -> Bool
    ) async throws(APIError) -> Status {
        do {
            return try await run { didRespond -> Status? in
                for try await status in try await open() {
                    didRespond()
                    if isFinal(status) { return status }
                }
                throw APIError(.unreachable, silence)
            }
        } catch { throw error as? APIError ?? APIError(.failed, String(describing: error)) }
    }

    /// Repeats an attempt until it returns a value. The attempt reports each response, which restarts the reconnect timeout.
    nonisolated(nonsending) func run<Value>(
        every interval: Duration = reconnectInterval, _ attempt: nonisolated(nonsending) (_ didRespond: () -> Void) async throws -> Value?
    ) async throws -> Value {
        var respondedAt = clock.now
        let value = try await poll(within: nil, every: interval, clock: clock) { () async throws -> Value? in
            do { return try await attempt { respondedAt = clock.now } } catch let error as APIError where Self.isDisconnection(error) {
                guard clock.now - respondedAt < reconnectTimeout else { throw error }
                return nil
            }
        }
        guard let value else { throw CancellationError() }
        return value
    }
}
