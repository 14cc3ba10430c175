import ClusterAPI
import NodeClient
import TestSupport
import Testing

@Suite("Following long work", .timeLimit(.minutes(1)))
struct FollowerTests {
    private let clock = InstantClock()
    private var follower: Follower { Follower(reconnectTimeout: .seconds(120), clock: clock) }

    private static func stream(_ statuses: [Int], then error: APIError? = nil) -> AsyncThrowingStream<Int, any Error> {
        AsyncThrowingStream { stream in
            for status in statuses { stream.yield(status) }
            stream.finish(throwing: error)
        }
    }

    @Test(
        "A query is repeated until the reconnect timeout, which each response restarts. A rejection ends it at once",
        arguments: [(APIError.Code.unreachable, 220), (.timeout, 220), (.notFound, 0), (.refused, 0), (.failed, 0)])
    func query(code: APIError.Code, seconds: Int) async {
        let error = await #expect(throws: APIError.self) {
            try await follower.query(every: .seconds(1)) { () throws -> Int? in
                guard clock.now == .seconds(100) else { throw APIError(code, "Failed.") }
                return nil
            }
        }
        #expect(error?.code == code && clock.now == .seconds(seconds))
    }

    @Test("A stream survives any number of outages that are shorter than the reconnect timeout") func outages() async throws {
        var received: [Int] = []
        let last = try await follower.stream(else: "Ended.") {
            guard clock.now >= .seconds(119 * received.count) else { throw APIError(.unreachable, "Down.") }
            return Self.stream([received.count], then: received.count.isMultiple(of: 2) ? APIError(.timeout, "Silent.") : nil)
        } until: {
            received.append($0)
            return $0 == 3
        }
        #expect(last == 3 && received == [0, 1, 2, 3])
    }

    @Test("A stream that keeps ending without a status fails after the reconnect timeout") func silence() async {
        await #expect(throws: APIError(.unreachable, "Ended.")) {
            try await follower.stream(else: "Ended.") {
                Self.stream([])
            } until: { _ in
                true
            }
        }
        #expect(clock.now == .seconds(120))
    }

    @Test("A canceled task stops waiting") func cancellation() async {
        let task = Task { try await follower.query(every: .seconds(1)) { Int?.none } }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}
